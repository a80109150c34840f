// Package oauth tests OAUTHBEARER and delegation tokens with Java and librdkafka clients
// and an OpenID Connect provider on loopback.
package oauth
