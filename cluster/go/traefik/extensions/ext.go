// Package ext is where Traefik lets others add fields to its configuration. Its own module leaves it out, and none is added.
package ext

// HTTP has what is added to the whole of HTTP.
type HTTP struct{}

// Router has what is added to a router.
type Router struct{}
