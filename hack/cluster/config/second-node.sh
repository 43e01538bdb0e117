# Runs in the second node's new namespaces.

# The kubelet, containerd and the CNI plugins write to these folders whatever their configs say.
for folder in /run/netns /var/lib/cni /var/lib/kubelet /var/log/containers; do
	mkdir -p $folder
	mount -n -t tmpfs tmpfs $folder
done
# A new sysfs shows the interfaces of this network namespace, but hides the cgroups that are mounted below the old one.
mkdir -p {{.Cgroups}}
mount -n --rbind /sys/fs/cgroup {{.Cgroups}}
mount -n -t sysfs sysfs /sys
mount -n --move {{.Cgroups}} /sys/fs/cgroup
# The kubelet expects this. Nothing propagates to the machine.
mount -n --make-rshared /

ip link set lo up
ip address add {{.Address}} dev eth0
ip link set eth0 up
ip route add default via {{.Gateway}}
{{- range $file, $value := .Sysctls}}
echo {{$value}} >{{$file}}
{{- end}}
