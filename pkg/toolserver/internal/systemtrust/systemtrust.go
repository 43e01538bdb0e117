// Package systemtrust puts the certificates that a sandbox must trust where the programs of its image look for them,
// so that they need no variable. It runs no program of the image, which may lack update-ca-certificates.
//
// Each certificate also gets an anchor: a file in the folder from which the distribution regenerates its bundle. The
// anchors are in every snapshot, so they show what an earlier sandbox has added.
package systemtrust

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

const (
	// ownPrefix begins the names of the anchors.
	ownPrefix = "omnia-sandboxes-"
	// authorityPrefix begins the common name of each egress proxy's authority.
	authorityPrefix = "Omnia Sandboxes egress-"
	// These lines enclose the public roots in a bundle that Install has created.
	createdBegin = "# The image has no certificate store, so its sandbox has added these roots.\n"
	createdEnd   = "# End of the added roots.\n"
)

// layout is where a family of distributions has its store.
type layout struct {
	bundle, anchors string
	// hashed has a link for each certificate, for an OpenSSL that reads no bundle. It may be empty.
	hashed string
}

// layouts ends with Debian's, which Alpine shares, and which an image without a store gets.
var layouts = []layout{
	{ // Fedora and Red Hat
		bundle:  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
		anchors: "/etc/pki/ca-trust/source/anchors",
	},
	{ // SUSE
		bundle:  "/var/lib/ca-certificates/ca-bundle.pem",
		anchors: "/etc/pki/trust/anchors", hashed: "/var/lib/ca-certificates/pem",
	},
	{ // Arch
		bundle:  "/etc/ca-certificates/extracted/tls-ca-bundle.pem",
		anchors: "/etc/ca-certificates/trust-source/anchors",
	},
	{
		bundle:  "/etc/ssl/certs/ca-certificates.crt",
		anchors: "/usr/local/share/ca-certificates", hashed: "/etc/ssl/certs",
	},
}

// Store is the certificate store of a root file system.
type Store struct {
	root string
	layout
}

// Find returns the store that an image has, or else the one that Install creates.
func Find(root string) Store {
	var store Store
	for _, candidate := range layouts {
		store = Store{root, candidate}
		if _, err := os.Stat(store.at(store.bundle)); err == nil {
			break
		}
	}
	return store
}

// Bundle returns the path of the file with all certificates.
func (s Store) Bundle() string { return s.bundle }

func (s Store) at(path ...string) string { return filepath.Join(s.root, filepath.Join(path...)) }

// Install makes the store trust the certificates in added, in place of those of any earlier call. All others stay. An
// image without a store starts from the bundle complete, which has the public roots. With nothing to add or remove,
// Install writes nothing. It never removes a folder, on which a later step of a build may rely.
func (s Store) Install(added, complete []byte) error {
	anchors, _ := filepath.Glob(s.at(s.anchors, ownPrefix+"*.crt")) // the pattern is valid
	wanted := certificatesIn(added)
	if len(anchors)+len(wanted) == 0 {
		return nil
	}
	var earlier [][]byte
	for _, anchor := range anchors {
		earlier = append(earlier, certificatesIn(filesystem.ReadSettings(anchor))...)
	}
	old, err := readBundle(s.at(s.bundle))
	if errors.Is(err, fs.ErrNotExist) {
		old = []byte(createdBegin + string(complete) + createdEnd)
		earlier = slices.Concat(earlier, wanted)
	} else if err != nil {
		return err
	}
	kept := without(old, func(certificate []byte) bool {
		// A COPY from another image can bring an authority without its anchor.
		return contains(earlier, certificate) || bytes.Contains(certificate, []byte(authorityPrefix))
	})
	// What the image trusts already gets no anchor, so that a later call does not remove it.
	ofImage := certificatesIn(kept)
	ours := slices.DeleteFunc(slices.Clone(wanted), func(der []byte) bool { return contains(ofImage, der) })

	// The bundle is written first, because only the anchors show what must be removed from it.
	if err := s.writeBundle(with(kept, ours)); err != nil {
		return err
	}
	return errors.Join(s.updateAnchors(anchors, ours), s.updateLinks(ours), writePolicies(s.root, wanted))
}

// writeBundle removes a bundle that Install has created, once it has only the public roots.
func (s Store) writeBundle(bundle []byte) error {
	if bytes.HasPrefix(bundle, []byte(createdBegin)) && bytes.HasSuffix(bundle, []byte(createdEnd)) {
		return remove(s.at(s.bundle))
	}
	return write(s.at(s.bundle), bundle)
}

func (s Store) anchor(i int) string {
	return filepath.Join(s.anchors, fmt.Sprintf("%s%d.crt", ownPrefix, i))
}

// updateAnchors writes a file for each certificate, because openssl rehash skips a file with several.
func (s Store) updateAnchors(existing []string, wanted [][]byte) error {
	var errs []error
	for i, certificate := range wanted {
		path := s.at(s.anchor(i))
		errs = append(errs, write(path, encode(certificate)))
		existing = slices.DeleteFunc(existing, func(other string) bool { return other == path })
	}
	for _, path := range existing {
		errs = append(errs, os.Remove(path))
	}
	return errors.Join(errs...)
}

// updateLinks also removes the links that update-ca-certificates has made for earlier anchors.
func (s Store) updateLinks(wanted [][]byte) error {
	if s.hashed == "" {
		return nil
	}
	var errs []error
	entries, _ := os.ReadDir(s.at(s.hashed)) // without the folder there are none
	for _, entry := range entries {
		link := s.at(s.hashed, entry.Name())
		if target, _ := os.Readlink(link); strings.HasPrefix(filepath.Base(target), ownPrefix) {
			errs = append(errs, os.Remove(link))
		}
	}
	for i, certificate := range wanted {
		errs = append(errs, s.link(certificate, s.anchor(i)))
	}
	return errors.Join(errs...)
}

// link gives an anchor the first free name of those under which OpenSSL looks for its certificate.
func (s Store) link(certificate []byte, anchor string) error {
	hash, err := subjectHash(certificate)
	if err != nil {
		return err
	}
	for i := 0; ; i++ {
		err := os.Symlink(anchor, s.at(s.hashed, fmt.Sprintf("%08x.%d", hash, i)))
		if !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
}
