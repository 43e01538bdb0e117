variables:
  files:
    .env: "PW=secret\nHOST: db\n"
    first.env: "USER_NAME=alice\n"
    second.env: |
      URL=$USER_NAME:${PW}@$HOST
      LITERAL='lit${X}'
      PRICE=pa$$word
      DEFAULT=${UNSET:-d}
      PW
  service: {env_file: [first.env, second.env], environment: {VERSION: "3.10", my.option: "on"}}
  facts:
    values: printenv URL LITERAL PRICE DEFAULT PW VERSION my.option

command-as-a-string:
  service:
    command: bash -c "for i in a b; do echo \$$i; done >/tmp/loop; echo $$0 $$# >/tmp/words; sleep 999" x && y
  facts:
    words: eventually test -s /tmp/words; cat /tmp/loop /tmp/words

entrypoint:
  files: {start: "#!/bin/sh\necho \"$(id -un) $PWD $*\" >/tmp/started\nexec \"$@\"\n"}
  dockerfile: |
    COPY --chmod=755 --chown=alice start /
    WORKDIR /srv
    ENTRYPOINT ["/start"]
    HEALTHCHECK --interval=1s --retries=60 CMD test -s /tmp/started
  facts:
    started: cat /tmp/started; stat -c %U:%G:%a /start

database-and-client:
  service: {depends_on: {db: {condition: service_healthy}}, environment: ["NETWORK=${COMPOSE_PROJECT_NAME}_default"]}
  others:
    db:
      user: postgres
      command:
        - bash
        - -c
        - >-
          PATH+=:$$(echo /usr/lib/postgresql/*/bin); initdb -N -A trust /tmp/db;
          echo host all all all trust >>/tmp/db/pg_hba.conf; exec postgres -D /tmp/db -k /tmp -h '*'
      healthcheck: {test: pg_isready -h localhost, interval: 1s, retries: 120}
  solution: psql -h db -U postgres -c 'create table t as select 7'
  facts:
    stored: psql -At -h db -U postgres -c 'table t'
    by-dns: host -t A db >/dev/null
    closed-port: curl -s db:81; echo $?
    long-name: getent hosts db.$NETWORK >/dev/null

finished-first:
  service: {depends_on: {migrate: {condition: service_completed_successfully}}}
  others:
    web:
      command: [python3, -m, http.server, "80"]
      healthcheck: {test: curl -f localhost, interval: 1s, retries: 60}
    migrate:
      command: [curl, -f, web]
      depends_on: {web: {condition: service_healthy}}
      healthcheck: {test: "false", interval: 1s, retries: 60}
  facts:
    ran: curl -fsS -o /dev/null web

links:
  service: {links: ["web:shop", echo]}
  others:
    web: {command: [python3, -m, http.server, "80", --directory, /etc], hostname: front}
    echo: {command: [nc, -ulk, "7"]}
  facts:
    alias: eventually curl -f shop; curl -fsS shop/hostname
    by-host-name: curl -fsS -o /dev/null front
    udp: echo text | nc -u -w 1 echo 7
