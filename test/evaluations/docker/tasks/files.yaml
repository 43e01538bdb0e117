tar-owners:
  solution: |
    cd /srv; mkdir a; touch a/f; ln -s f a/l; chown -hR alice:bob a; chmod 4750 a/f; tar -cf b.tar a; rm -r a
    touch w; tar --owner=:197609 --group=:197121 -cf windows.tar w; rm w
  facts:
    restored: cd /srv; tar -xpf b.tar && stat -c %U:%G:%a a a/f a/l
    by-default: cd /tmp; tar -xf /srv/b.tar && stat -c %U a/f
    in-a-login-shell: su - -c 'tar -xf /srv/b.tar && tar -xf /srv/windows.tar && stat -c %U a/f'
    unless-asked: cd /mnt; tar --no-same-owner -xf /srv/b.tar && stat -c %U a/f
    as-a-user: su - bob -c 'tar -xf /srv/b.tar && tar -xf /srv/windows.tar && stat -c %U a/f w'
    high-id-unpacks: cd /srv; tar -xf windows.tar && ls w
    high-id-owner: stat -c %u /srv/w
    errors: tar -xf /missing.tar; echo $?
    location: command -v tar

tar-in-a-build:
  dockerfile: |
    WORKDIR /srv
    RUN touch a w && chown alice a && tar -cf b.tar a && tar --owner=:197609 -cf w.tar w && rm a w
    RUN tar -xf b.tar && tar -xf w.tar && chown 0 w
    RUN touch /usr/local/sbin/own && chmod +x /usr/local/sbin/* && chown -R alice /usr/local
  facts:
    restored: stat -c %U a w
    in-the-sample: tar -xf w.tar && tar -xf b.tar && stat -c %U a

archives:
  solution: |
    cd /srv; mkdir d; echo text >d/f; ln d/f d/hard; ln -s f d/soft; mkfifo d/pipe; truncate -s 1G d/sparse
    chown alice d/f; touch -d 2001-02-03 d/f
  facts:
    rsync: cd /srv; rsync -aHS d/ r/ && stat -c '%n %F %U %h %Y' r/f && du -k r/sparse
    cpio: cd /srv; mkdir c; ls d/f d/soft d/pipe | cpio --quiet -pdm c && stat -c '%n %F %U' c/d/*
    zip: cd /srv; zip -qy z.zip d/f d/soft && unzip -qX z.zip -d z && stat -c '%n %F %U' z/d/f
    python: cd /srv; tar -cJf t.txz d/f && python3 -m tarfile -e t.txz p && stat -c '%U %Y' p/d/f

file-systems:
  facts:
    rename-from-tmp: touch /tmp/f && python3 -c "import os; os.rename('/tmp/f', '/root/f'); os.link('/root/f', '/f')"
    rename-a-folder-of-the-image: mv /usr/share/perl5 /usr/share/moved
    run-from-tmp: cp /bin/true /tmp && /tmp/true
    shared-memory: stat -c %a /dev/shm; df -k --output=size /dev/shm
    devices: ls -d /dev/{null,zero,full,random,urandom,tty,ptmx,fd,stdin,mqueue}
    reopen-streams: echo a >/dev/stdout; echo b | cat /dev/stdin; cat <(echo c)
    hosts-file: echo 10.1.2.3 shop >>/etc/hosts && getent hosts shop
    locks: flock /tmp/lock flock -n /tmp/lock true; echo $?
    large-file: fallocate -l 1G /var/large && rm /var/large
    root-folder: ls -A / | grep -vxE 'f|logs|solution|tests'
    empty-folders: find /dev/shm /mnt /opt /srv /usr/local/sbin /usr/local/bin -mindepth 1

mounts:
  files: {settings.conf: "old\n", data/list: "one\n", app/main: ""}
  dockerfile: RUN mkdir -m 750 /cache && mkdir -p /app/modules && touch /cache/of-image /app/hidden /app/modules/kept
  service:
    working_dir: /new
    volumes:
      - ./settings.conf:/etc/settings.conf
      - ./data:/data:ro
      - ./app:/app
      - /app/modules
      - /state
      - {type: tmpfs, target: /long, tmpfs: {mode: 448}}
    tmpfs: [/cache, /scratch, "/private:mode=700,uid=1000,size=1m"]
  solution: echo new >/etc/settings.conf
  facts:
    writable-file: cat /etc/settings.conf /data/list
    tmpfs: stat -c '%n %U %a' /cache /scratch /private /long /state; ls /cache
    volume-in-a-mount: find /app | sort
    tmpfs-is-limited: "! fallocate -l 2M /private/large 2>/dev/null"
    read-only: "! touch /data/new 2>/dev/null"

compiler:
  solution: |
    cd /srv; echo 'int main() { return puts("built") < 0; }' >a.c; echo 'int main() { return *(volatile int *)0; }' >b.c
    make -j 2 CFLAGS=-w a b; gcc -w -fsanitize=address -o checked a.c
  facts:
    runs: /srv/a
    sanitizer: /srv/checked
    crash: (/srv/b; echo $?) 2>/dev/null
    strace: strace -qq -e trace=write /srv/a 2>&1 | grep -c '^write'
