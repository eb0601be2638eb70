# Images with the real Traefik and the real Compose. It follows image_tools.sh. $conda has a directory with each
# one's package from conda-forge. The programs need only the dynamic loader, which comes with env.
begin traefik
copy /usr/bin/env
install "$conda/traefik/bin/traefik" "$root/bin/traefik"
finish

begin dokploy
copy /usr/bin/env
install "$conda/compose/bin/docker-compose" "$root/bin/docker-compose"
finish
