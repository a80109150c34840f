package aclrule

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/exit"
	"kaasd/internal/kafka"
)

// patternCharacters suggest that a name was meant as a regular expression or a shell pattern.
const patternCharacters = `*?[]{}()|^$\`

// checkHost rejects a host that no client has.
func checkHost(host string) error {
	hosts := kafka.HostRange(host)
	switch {
	case host == kafka.Wildcard:
	case !hosts.IsValid():
		return exit.Usagef("--host: %q matches no client, because brokers compare only addresses "+
			"(use an IP address such as 127.0.0.1, a CIDR range such as 10.0.0.0/8, or '*'; repeat --host for each)", host)
	case hosts.IsSingleIP() && hosts.Addr().IsUnspecified():
		return exit.Usagef("--host: no client connects from %s (use '*' for all hosts)", host)
	}
	return nil
}

// checkPrincipal rejects a principal that no client has.
func checkPrincipal(flag, principal string) error {
	kind, name, _ := strings.Cut(principal, ":")
	switch {
	case kind == "" || name == "":
		return notAPrincipal(flag, principal)
	case kind != kafka.PrincipalUser && strings.EqualFold(strings.TrimSpace(kind), kafka.PrincipalUser):
		return exit.Usagef("%s: %q matches no client (write the type as User:)", flag, principal)
	case kind == kafka.Wildcard:
		return exit.Usagef("%s: %q matches no client, because the type has no wildcard (use User:%s)", flag, principal, name)
	}
	return nil
}

func notAPrincipal(flag, text string) error {
	return exit.Usagef("%s: %q is not TYPE:NAME (such as User:alice)", flag, text)
}

// checkResource rejects a pattern that no resource matches.
func checkResource(r Resource) error {
	isLiteral := r.Pattern == kmsg.ACLResourcePatternTypeLiteral
	isTopic := r.Type == kmsg.ACLResourceTypeTopic
	switch {
	case r.isWildcard():
	case strings.HasSuffix(r.Name, "*"):
		return exit.Usagef("%s %q: * is a wildcard only on its own and without --prefix "+
			"(for names with a common start, give that start and --prefix)", kafka.Word(r.Type), r.Name)
	case isTopic && strings.Contains(r.Name, ","):
		return exit.Usagef("topic %q contains a comma (repeat --topic for each topic)", r.Name)
	case isTopic && !isLiteral && (r.Name == "." || r.Name == ".."): // no name, but the start of one
	case isTopic:
		if err := kafka.CheckTopicName(r.Name); err != nil {
			return exit.Usagef("the rule can match no topic: %s (for names with a common start, give that start and --prefix)",
				kafka.MessageOf(err))
		}
	case r.Type == kmsg.ACLResourceTypeUser && isLiteral:
		return checkPrincipal("--token-owner", r.Name)
	}
	return nil
}

// Doubts returns a line for each value that can match, but probably not what its author means.
func (s Selection) Doubts() (doubts []string) {
	add := func(kind, value, doubt string) {
		if doubt != "" {
			doubts = append(doubts, fmt.Sprintf("%s %q %s", kind, value, doubt))
		}
	}
	for _, user := range s.Users() {
		add("user", user, userDoubt(user))
	}
	for _, r := range s.resources {
		add(kafka.Word(r.Type), r.Name, nameDoubt(r.Name))
	}
	for _, host := range s.hosts {
		hosts := kafka.HostRange(host)
		first, _, _ := strings.Cut(host, "/")
		if hosts.IsValid() && kafka.HostRange(first).Addr() != hosts.Addr() {
			add("host", host, "is the whole range "+hosts.String())
		}
	}
	return doubts
}

func userDoubt(name string) string {
	switch {
	case strings.HasPrefix(name, kafka.PrincipalUser+":"):
		return "has the type twice"
	case name != kafka.Anonymous.Name && strings.EqualFold(name, kafka.Anonymous.Name):
		return "is not ANONYMOUS, the user of clients without a login: names are case-sensitive"
	case strings.Contains(name, "=") && !strings.Contains(name, kafka.Wildcard):
		return "" // a certificate subject has commas and escapes
	}
	return nameDoubt(name)
}

func nameDoubt(name string) string {
	switch {
	case name == kafka.Wildcard:
	case strings.Contains(name, ","):
		return "is one name with a comma (repeat the flag for each name)"
	case strings.ContainsAny(name, patternCharacters):
		return "is not a pattern: these characters match only themselves"
	case strings.TrimSpace(name) != name:
		return "begins or ends with a space, which is part of the name"
	}
	return ""
}

// CheckFor validates the values whose effect depends on the broker. It calls isKaasd only if
// there are any, and returns doubts as Doubts does.
func (s Selection) CheckFor(isKaasd func() bool) (doubts []string, err error) {
	for _, principal := range s.principals {
		if strings.HasPrefix(principal, kafka.PrincipalUser+":") {
			continue
		}
		if isKaasd() {
			return nil, exit.Usagef("--principal: %q matches no client, because every principal of kaasd has the type User", principal)
		}
		doubts = append(doubts, fmt.Sprintf("principal %q matches only on a broker with a plugin that knows its type", principal))
	}
	for _, host := range s.hosts {
		if doubt := kafkaHostDoubt(host); doubt != "" && !isKaasd() {
			doubts = append(doubts, fmt.Sprintf("host %q %s", host, doubt))
		}
	}
	if slices.Contains(s.operations, opTwoPhaseCommit) && isKaasd() {
		doubts = append(doubts, "operation two-phase-commit has no effect, because kaasd has no two-phase commit")
	}
	return doubts, nil
}

func kafkaHostDoubt(host string) string {
	if strings.Contains(host, "/") {
		return "is a range, which Apache Kafka 4.4 matches, but older releases such as 4.0 only store"
	}
	if addr := kafka.HostRange(host).Addr(); addr.IsValid() && javaSpelling(addr) != host {
		return "never matches on Apache Kafka, which compares addresses as text (use " + javaSpelling(addr) + ")"
	}
	return ""
}

// javaSpelling formats an address as InetAddress.getHostAddress does.
func javaSpelling(addr netip.Addr) string {
	if addr.Is4() {
		return addr.String()
	}
	var groups []string
	for b, i := addr.As16(), 0; i < len(b); i += 2 {
		groups = append(groups, fmt.Sprintf("%x", int(b[i])<<8|int(b[i+1])))
	}
	return strings.Join(groups, ":")
}
