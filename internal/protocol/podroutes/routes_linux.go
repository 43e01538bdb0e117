package podroutes

import (
	"encoding/binary"
	"syscall"
)

// defaultRoutes asks netlink, because /proc/net/route has only the main table, and gVisor's has only IPv4.
func defaultRoutes() ([]route, error) {
	dump, err := syscall.NetlinkRIB(syscall.RTM_GETROUTE, syscall.AF_UNSPEC)
	if err != nil {
		return nil, err
	}
	messages, err := syscall.ParseNetlinkMessage(dump)
	if err != nil {
		return nil, err
	}
	var routes []route
	for _, message := range messages {
		if message.Header.Type != syscall.RTM_NEWROUTE {
			continue
		}
		var header syscall.RtMsg
		if _, err := binary.Decode(message.Data, binary.NativeEndian, &header); err != nil {
			return nil, err
		}
		if header.Dst_len != 0 || header.Type != syscall.RTN_UNICAST {
			continue
		}
		attributes, err := syscall.ParseNetlinkRouteAttr(&message)
		if err != nil {
			return nil, err
		}
		found := route{is4: header.Family == syscall.AF_INET}
		for _, attribute := range attributes {
			if attribute.Attr.Type == syscall.RTA_OIF {
				found.link = int(binary.NativeEndian.Uint32(attribute.Value))
			}
		}
		routes = append(routes, found)
	}
	return routes, nil
}
