package lab

import (
	"context"
	_ "embed" // the image
	"errors"
	"fmt"
	"path/filepath"
)

//go:embed sample/wordpress_image.sh
var wordPressImageScript string

const wordPressServices = `set -e
docker service ls -q | xargs -r docker service rm
printf '%s' | docker secret create diary_password -
docker network create -d overlay diary
create() { docker service create -dq --no-resolve-image --endpoint-mode dnsrr --network diary --secret source=diary_password,target=password "$@"; }
create --name diary-db --mount src=diary_db,dst=/var/lib/mysql -e MARIADB_ROOT_PASSWORD_FILE=/run/secrets/password localhost/mariadb:1 /start
create --name diary --mount src=diary_uploads,dst=/usr/share/wordpress/wp-content/uploads -e WORDPRESS_DB_HOST=diary-db \
	--publish mode=host,published=8083,target=80 --stop-signal KILL localhost/wordpress:1 /php -S 0.0.0.0:80`

// DeployWordPress replaces the services of a lab of one node by two applications, as a panel makes them: WordPress
// as diary, and its MariaDB as diary-db. It publishes one post, whose title needs no quoting.
func (l *Lab) DeployWordPress(ctx context.Context, title string, progress Progress) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	images, err := builtImages(ctx, wordPressImageScript, "wordpress wordpress-theme-twentytwentyone php-cli tzdata", serial(progress))
	if err != nil {
		return err
	}
	databases, err := debianDatabaseImages(ctx, progress)
	if err != nil {
		return err
	}
	node := st.samplePlaces().front.Name
	if err := errors.Join(st.importImages(ctx, images, node), st.engine(node).importAs(ctx, filepath.Join(databases, "mariadb.tar"), "localhost/mariadb:1")); err != nil {
		return err
	}
	if _, err := st.exec(ctx, node, fmt.Sprintf(wordPressServices, Payload(st.Name, "diary_password"))); err != nil {
		return err
	}
	const grant = `docker exec $(docker ps -qf name=diary-db.1) sh -c "/sql \"grant all on shop.* to wordpress identified by '\$(cat /run/secrets/password)'\""`
	if err := st.waitScript(ctx, node, "MariaDB to answer", grant); err != nil {
		return err
	}
	return st.waitScript(ctx, node, "WordPress to publish", `docker exec $(docker ps -qf name=diary.1) /post '`+title+`' | grep published`)
}
