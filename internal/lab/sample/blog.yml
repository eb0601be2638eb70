version: "3.8"
services:
  web:
    image: localhost/box:1
    command: httpd -f -p 8082 -h /posts
    stop_signal: SIGKILL
    volumes: ["posts:/posts"]
    ports: [{target: 8082, published: 8082, mode: host}]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: ["${FRONT_PLACE}"]}
volumes:
  posts:
