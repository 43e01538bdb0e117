users-and-groups:
  solution: |
    groupadd staff2; useradd -m -G staff2 carol; echo carol:secret | chpasswd
    install -d -g staff2 -m 2770 /srv/shared; su carol -c 'touch /srv/shared/file'
  facts:
    inherited-group: stat -c %U:%G:%a /srv/shared/file
    closed: "! su bob -c 'ls /srv/shared'"
    password: su bob -c 'echo secret | su carol -c id' 2>/dev/null
    root: id; umask; echo $HOME $PWD

sudo-and-setuid:
  solution: |
    echo 'alice ALL=(ALL) NOPASSWD: /usr/bin/id' >/etc/sudoers.d/alice
    install -m 4755 -o bob /usr/bin/id /usr/local/bin/as-bob
  facts:
    allowed: su alice -c 'sudo id -un; sudo -u bob id -un'
    denied: "! su alice -c 'sudo -n ls'"
    setuid: su alice -c 'as-bob -un'

acls-and-attributes:
  solution: |
    install -d -m 700 /srv/d; setfacl -m u:alice:rwx,d:u:bob:r /srv/d; touch /srv/d/f; setfattr -n user.k -v v /srv/d/f
    cp /usr/bin/python3 /usr/local/bin/capable; setcap cap_setuid+ep /usr/local/bin/capable
  facts:
    acl: su alice -c 'ls /srv/d' && getfacl -cp /srv/d/f
    attribute: getfattr --absolute-names --only-values -n user.k /srv/d/f
    file-capability: su alice -c "capable -c 'import os; os.setuid(0); print(os.getuid())'"

image-user:
  dockerfile: |
    RUN install -d -o alice /srv/app
    USER alice
    WORKDIR /srv/app
    ENV MODE=test PATH=/srv/app/bin:$PATH
  solution: touch made
  facts:
    who: id; echo $HOME $PWD $MODE $PATH
    owner: stat -c %U:%G:%a made
    unprivileged: "! touch /etc/file; grep CapEff /proc/self/status"

high-ids:
  facts:
    highest-usual: touch /tmp/f; chown 65534:65534 /tmp/f && stat -c %u /tmp/f
    chown: chown 100000 /tmp/f && stat -c %u /tmp/f
    useradd: useradd --no-log-init --uid 100001 --create-home dave 2>/dev/null && su dave -c id

privileges:
  facts:
    no-mount: "! mount -t tmpfs tmpfs /mnt 2>/dev/null"
    no-namespace: "! unshare --user true"
    no-route: "! ip route add 192.0.2.0/24 dev lo"
    chroot: chroot / true
    nice: nice -n 5 nice; nice -n -5 nice
    capabilities: grep CapEff /proc/self/status
    device: mknod /tmp/null c 1 3 && echo >/tmp/null
    ping: ping -q -c 1 localhost >/dev/null
    ping-as-a-user: su alice -c 'ping -q -c 1 localhost' >/dev/null
