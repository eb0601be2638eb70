# Debian's WordPress on PHP's own web server. It follows image_tools.sh.

begin wordpress
copy /usr/bin/php /usr/lib/php/*/mysqlnd.so /usr/lib/php/*/mysqli.so /usr/lib/php/*/ctype.so
tar -ch --ignore-failed-read /usr/share/wordpress /usr/share/zoneinfo/UTC | tar -x -C "$root"
cat >"$root/usr/share/wordpress/wp-config.php" <<'END'
<?php
define('DB_HOST', getenv('WORDPRESS_DB_HOST'));
define('DB_NAME', 'shop');
define('DB_USER', 'wordpress');
define('DB_PASSWORD', trim(file_get_contents('/run/secrets/password')));
define('WP_HOME', 'http://' . ($_SERVER['HTTP_HOST'] ?? 'localhost'));
define('WP_SITEURL', WP_HOME);
define('WP_DEFAULT_THEME', 'twentytwentyone');
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
END
script /php <<'END'
#!/bin/sh
cd /usr/share/wordpress && exec php -d extension=mysqlnd -d extension=mysqli -d extension=ctype "$@"
END
script /post <<'END'
#!/bin/sh
# Installs WordPress if need be, and publishes a post with the title $1.
exec /php -r 'define("WP_INSTALLING", true); function wp_new_blog_notification() {}
	require "wp-load.php"; require "wp-admin/includes/upgrade.php";
	is_blog_installed() || wp_install("Diary", "admin", "admin@example.invalid", false);
	wp_upload_bits("title.txt", null, $argv[1]);
	echo wp_insert_post(["post_title" => $argv[1], "post_status" => "publish"]) ? "published" : "failed";' "$1"
END
finish
