apt:
  solution: apt-get update && apt-get install --yes redis-server && service redis-server start
  facts:
    server: eventually redis-cli ping; redis-cli set k v; ps -o user= -C redis-server
    verified: dpkg --verify redis-server tar | grep -vc /usr/share || true
    removed: |
      service redis-server stop >/dev/null; apt-get purge --yes redis-server >/dev/null 2>&1 && ! which redis-server

packages-in-a-build:
  dockerfile: RUN apt-get update && apt-get install --yes tmux && python3 -m venv /opt/venv
  facts:
    installed: tmux -V; /opt/venv/bin/pip --version

own-package:
  solution: |
    mkdir -p /srv/p/DEBIAN /srv/p/opt/shop; cd /srv; touch p/opt/shop/file; chown alice p/opt/shop/file
    printf 'Package: shop\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: shop\n' >p/DEBIAN/control
    dpkg-deb --build p shop.deb && dpkg --install shop.deb
  facts:
    installed: dpkg-query --show shop; stat -c %U /opt/shop/file
    extracted: dpkg-deb --extract /srv/shop.deb /tmp/x && stat -c %U /tmp/x/opt/shop/file

downloads:
  facts:
    curl: curl -fsS https://mirror.example.com/debian/Packages | sha256sum
    wget: wget -qO- https://mirror.example.com/debian/Packages | sha256sum
    without-variables: su - alice -c 'curl -fsS -o /dev/null https://mirror.example.com/debian/Packages'
    python: python3 -c "import urllib.request as r; print(r.urlopen('https://mirror.example.com/debian/').status)"
    git: git clone -q https://robot:s3cret-of-the-forge@forge.example.com/shop.git /tmp/shop && ls /tmp/shop
    unknown-host: curl -s https://unknown.example.com; echo $?
    not-found: curl -s -o /dev/null -w '%{http_code}' https://mirror.example.com/missing
    address: getent hosts mirror.example.com
    issuer: openssl s_client -connect mirror.example.com:443 </dev/null 2>/dev/null | openssl x509 -noout -issuer

own-authority:
  solution: |
    cd /srv; new='openssl req -x509 -newkey ed25519 -nodes'
    $new -subj /CN=authority -keyout ca.key -out /usr/local/share/ca-certificates/own.crt
    $new -subj /CN=localhost -keyout key -out cert -CA /usr/local/share/ca-certificates/own.crt -CAkey ca.key
    nohup openssl s_server -www -port 443 -key key -cert cert >/dev/null 2>&1 &
  facts:
    untrusted: eventually nc -z localhost 443; curl -s https://localhost; echo $?
    added: update-ca-certificates >/dev/null 2>&1 && curl -fsS -o /dev/null https://localhost
    python: python3 -c "import urllib.request as r; print(r.urlopen('https://localhost').status)"
    others-still-work: curl -fsS -o /dev/null https://mirror.example.com/debian/Packages
    folder: ls /usr/local/share/ca-certificates

host-names:
  service: {hostname: shop, extra_hosts: ["db.test:127.0.0.2"]}
  facts:
    extra: getent hosts db.test
    resolves: "[ $(getent hosts shop | cut -d ' ' -f 1) = $(hostname -i) ]"
    command: hostname

no-network:
  service: {network_mode: none}
  facts:
    download: "! curl -s --max-time 5 https://mirror.example.com"
    loopback: python3 -c "import socket as s; l = s.create_server(('', 80)); s.create_connection(('localhost', 80))"
    interfaces: ip -brief link | grep -c eth || true
