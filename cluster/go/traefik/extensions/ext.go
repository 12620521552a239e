// Package ext is an empty stub of Traefik's configuration extension point, which the published Traefik module omits.
package ext

// HTTP holds extension fields for the HTTP configuration.
type HTTP struct{}

// Router holds extension fields for a router.
type Router struct{}
