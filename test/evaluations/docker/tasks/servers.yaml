nginx:
  solution: echo shop >/var/www/html/index.html; service nginx start
  facts:
    page: curl -fsS localhost
    ipv6: curl -fsS 'http://[::1]'
    workers: ps -o user= -C nginx | sort -u
    reload: nginx -s reload 2>/dev/null && eventually curl -fsS 127.0.0.1
    stop: service nginx stop && eventually bash -c '! pgrep nginx'

postgresql:
  solution: |
    service postgresql start
    eventually pg_isready
    su postgres -c "psql -c \"create user alice password 'pw'\" -c 'create table t as select generate_series(1, 99) n'"
  facts:
    peer: su - postgres -c "psql -At -c 'select sum(n) from t'"
    password: PGPASSWORD=pw psql -At -h localhost -U alice postgres -c 'select current_user'
    restart: service postgresql restart >/dev/null && eventually pg_isready

sshd:
  solution: |
    su alice -c 'ssh-keygen -q -N "" -t ed25519 -f ~/.ssh/id_ed25519; cp ~/.ssh/*.pub ~/.ssh/authorized_keys'
    printf 'StrictHostKeyChecking no\nLogLevel ERROR\n' >>/etc/ssh/ssh_config
    service ssh start
  facts:
    login: su alice -c 'ssh localhost id'
    terminal: su alice -c 'ssh -tt localhost "stat -c %U:%G:%a \$(tty)"'
    copy: su alice -c 'scp -q /etc/passwd localhost:copy && cmp /etc/passwd ~/copy'
    git: su - alice -c 'git init -q --bare r.git && git clone -q localhost:r.git 2>/dev/null && ls'

# sshd would stay in the foreground if it led a session and its parent were PID 1.
sshd-as-the-last-command:
  solution: mkdir -p /run/sshd; exec /usr/sbin/sshd
  facts:
    greeting: eventually nc -z localhost 22; nc -w 1 localhost 22 | cut -c -7

supervisor:
  dockerfile: |
    RUN printf '[program:web]\ncommand=python3 -m http.server 8000\nuser=alice\n' >/etc/supervisor/conf.d/web.conf
  service: {command: [supervisord, --nodaemon], healthcheck: {test: curl -f localhost:8000, interval: 1s, retries: 60}}
  solution: pkill -9 -u alice
  facts:
    restarted: eventually curl -f localhost:8000 && ps -o user= -p $(supervisorctl pid web)

background-server:
  solution: nohup python3 -m http.server 8080 --directory /etc >/dev/null 2>&1 &
  facts:
    survives: eventually curl -f localhost:8080/passwd
    by-host-name: curl -fsS $(hostname):8080/group | head -n 1
    by-address: curl -fsS $(hostname -i):8080/group | head -n 1

container-name:
  harnesses: [harbor]  # Inspect's Docker provider refuses container_name.
  service: {container_name: "${COMPOSE_PROJECT_NAME}-shop", environment: ["CONTAINER=${COMPOSE_PROJECT_NAME}-shop"]}
  facts:
    resolves: "[ $(getent hosts $CONTAINER | cut -d ' ' -f 1) = $(hostname -i) ]"

own-name:
  solution: |
    nohup python3 -m http.server 8080 >/dev/null 2>&1 &
    nohup python3 -m http.server 8081 --bind 127.0.0.1 >/dev/null 2>&1 &
  facts:
    service: eventually curl -f MAIN:8080
    not-loopback: eventually curl -f localhost:8081 && ! curl -s MAIN:8081

name-server:
  solution: |
    dnsmasq --no-resolv --address=/shop.test/10.1.2.3 --listen-address=127.0.0.1 --bind-interfaces --pid-file=/tmp/pid
  facts:
    on-loopback: host -t A shop.test 127.0.0.1 | tail -n 1
    as-the-resolver: echo nameserver 127.0.0.1 >/etc/resolv.conf && getent hosts shop.test
    on-all-addresses: kill $(</tmp/pid); eventually bash -c '! pgrep dnsmasq'; dnsmasq --no-resolv

usual-ports:
  facts:
    free: |
      for port in 22 25 80 443 3000 3128 4000 5000 8000 8080 8081 8443 8888 9000 9090 9999; do
        python3 -c "import socket; socket.create_server(('', $port))" || exit
      done
    low-as-a-user: su alice -c "python3 -c \"import socket; socket.create_server(('', 80))\""
    listeners: ss -Hltn | grep -vc 127.0.0.11 || true

syslog:
  solution: sed -i /imklog/d /etc/rsyslog.conf; rsyslogd
  facts:
    logged: eventually test -S /dev/log; logger -t shop sold; eventually grep 'shop. sold' /var/log/syslog

cron:
  solution: |
    apt-get update && apt-get install --yes cron
    echo '* * * * * id -un >/tmp/ran' | crontab -u alice -
    service cron start
  facts:
    ran: eventually test -s /tmp/ran || eventually test -s /tmp/ran || eventually test -s /tmp/ran; cat /tmp/ran
    spool: stat -c %U:%G:%a /var/spool/cron/crontabs/alice
