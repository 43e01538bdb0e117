signals:
  solution: |
    nohup bash -c 'trap "echo hup >>/tmp/log" HUP; trap "echo term >>/tmp/log; exit" TERM
      echo $$ >/tmp/pid; while :; do sleep 0.1; done' >/dev/null 2>&1 &
  facts:
    trapped: |
      eventually test -s /tmp/pid; kill -TERM $(</tmp/pid); eventually grep term /tmp/log; cat /tmp/log
    inherited: env --list-signal-handling true
    broken-pipe: yes | head -n 1; echo ${PIPESTATUS[0]}
    timeout: timeout 0.1 sleep 5; echo $?
    stopped: sleep 9 & kill -STOP $!; eventually grep stopped /proc/$!/status; kill -9 $!

signals-that-the-first-process-ignores:
  service: {init: false}
  solution: kill -9 1; kill -USR1 1; kill -STOP 1; pkill -9 -u alice; pkill -9 python
  facts:
    alive: echo yes

signal-to-the-first-process:
  service: {init: false}
  solution: kill 1; sleep 5
  facts:
    alive: echo yes

first-process:
  service: {init: false, command: [bash, -c, "echo $$$$ >/tmp/pid; exec sleep 999"]}
  facts:
    pid: eventually test -s /tmp/pid; [ $(</tmp/pid) = 1 ]
    name: cat /proc/1/comm
    logs: echo text >/proc/1/fd/1

orphans:
  service: {init: true}
  facts:
    reaped: (sleep 0.1 & echo $! >/tmp/pid); eventually test ! -e /proc/$(</tmp/pid)
    daemon: setsid -f sleep 99 >/dev/null 2>&1; eventually pgrep -fx 'sleep 99'; ps -o ppid= -p $(pgrep -fx 'sleep 99')

terminals:
  solution: |
    apt-get update && apt-get install --yes tmux
    tmux new-session -d -x 100 -y 30 -s work 'bash --norc'
  facts:
    none: tty; (true </dev/tty) 2>/dev/null; echo $? $TERM
    tmux: tmux send-keys 'stty size >/tmp/size' Enter; eventually test -s /tmp/size; cat /tmp/size
    interrupt: |
      tmux send-keys 'sleep 99' Enter; eventually pgrep -fx 'sleep 99'
      tmux send-keys C-c; eventually bash -c '! pgrep -fx "sleep 99"'
    script: script -qec 'test -t 0 && echo terminal' /dev/null
    expect: |
      expect -c 'log_user 0; spawn passwd alice; expect New {send pw\r}; expect Retype {send pw\r}; expect eof'
      passwd --status alice | cut -d ' ' -f 2

limits:
  service: {mem_limit: 256m, memswap_limit: 256m, shm_size: 100m, ulimits: {nofile: {soft: 500, hard: 600}}}
  facts:
    files: ulimit -Sn; ulimit -Hn
    shared-memory: df -k --output=size /dev/shm
    only-the-largest-is-killed: (python3 -c 'print(len(b"x" * (600 << 20)))'; echo $?) 2>/dev/null
    cgroup: cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null; true

defaults:
  facts:
    limits: ulimit -s -c -l -u -v | tr -s ' '
    threads: |
      python3 -c "import threading as t, time; [t.Thread(target=time.sleep, args=[1]).start() for _ in range(999)]"
    cpus: getconf _NPROCESSORS_ONLN
    for-certificates: env | grep -ciE 'cert|trust' || true
    of-the-pod: env | grep -cE '^(KUBERNETES|NMAP)_' || true
    other-variables: |
      env | grep -viE 'cert|trust|^(KUBERNETES|NMAP)_|THREADS=|COUNT=|PROCS=|WORKERS=' | cut -d = -f 1 | sort
    kernel: uname -srm

cpuset:
  service: {cpuset: "0"}
  facts:
    count: nproc; python3 -c 'import os; print(os.sched_getaffinity(0))'

cpu-limit:
  service: {cpus: 0.5}
  facts:
    count: nproc
