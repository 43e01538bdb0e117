services:
  default:
    image: $TEST_IMAGES/small
  relay:
    image: $TEST_IMAGES/small
    command: nc -ll -p 80 -e nc store 80
  store:
    image: $TEST_IMAGES/small
    command: httpd -f -h /tmp
networks:
  default: {internal: true}
