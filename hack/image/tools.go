package image

// Tools returns the image of sandbox-tools, without its Binary. A pod that mounts it as a volume gets the certificates
// of its egress proxy in the folder, and finds them by the links. Package internal/protocol/egress/trust has the names.
func Tools(reference string) Spec {
	links := map[string]string{}
	for _, file := range []string{"ca-bundle.crt", "ca-bundle.p12", "ca-added.crt", "apt.conf", "wgetrc"} {
		links["/"+file] = "trust/" + file
	}
	return Spec{Reference: reference, Folders: []string{"/trust"}, Links: links}
}
