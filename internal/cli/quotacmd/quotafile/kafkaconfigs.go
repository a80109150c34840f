package quotafile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/kafka"
)

var (
	// The entity is matched greedily because names can contain " are ".
	configsLine = regexp.MustCompile(`^(?:Quota c|SCRAM credential c|C)onfigs for (.*) are(?: (.*))?$`)
	// mergedLines matches an entity that has swallowed the end of one line and
	// the start of the next.
	mergedLines = regexp.MustCompile(`(?i) are\b.*(configs for |salt=|_key=|password=)`)
	quotaKey    = regexp.MustCompile(`^[a-z][a-z0-9_.-]*$`)
	scramField  = regexp.MustCompile(`(?i)^(SCRAM-SHA-\d+|salt|stored_key|server_key|iterations|password)$`)
)

// parseKafkaConfigs parses the output of kafka-configs.sh --describe, from
// current and from ZooKeeper-based versions. It skips SCRAM credentials.
//
//	Quota configs for user-principal 'alice', the default client-id are producer_byte_rate=1.048576E7, request_percentage=50.0
//	Configs for user-principal 'alice', default client-id are producer_byte_rate=1024,request_percentage=50
func (p *parser) parseKafkaConfigs(text string) {
	recognized := false
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		match := configsLine.FindStringSubmatch(line)
		if match == nil {
			p.fail(i+1, errors.New(`expected "Quota configs for ENTITY are KEY=VALUE, ..."`))
			continue
		}
		recognized = true
		if q, err := parseConfigsLine(match[1], match[2]); err != nil {
			p.fail(i+1, err)
		} else {
			p.add(i+1, q)
		}
	}
	if !recognized {
		p.errs = nil // one error for the file instead of one per line
		p.fail(0, errFormat)
	}
}

func parseConfigsLine(entity, configs string) (q rawQuota, err error) {
	if mergedLines.MatchString(entity) {
		return q, errors.New("the line describes several entities (put each on its own line)")
	}
	if q.entity, err = parseConfigsEntity(entity); err != nil || configs == "" {
		return q, err
	}
	for pair := range strings.SplitSeq(configs, ",") {
		key, value, ok := strings.Cut(pair, "=")
		switch key = strings.TrimSpace(key); {
		case key == "" && !ok, scramField.MatchString(key):
		case !ok || !quotaKey.MatchString(key):
			return q, fmt.Errorf("%s: expected a comma-separated list of KEY=VALUE", q.entity)
		default:
			q.limits = append(q.limits, rawLimit{key, value})
		}
	}
	return q, nil
}

// parseConfigsEntity parses from the end, one type at a time, because
// kafka-configs.sh does not escape quotes and commas in names.
func parseConfigsEntity(text string) (clientquota.Entity, error) {
	var entity clientquota.Entity
	rest := ", " + text
	for _, entityType := range slices.Backward(clientquota.EntityTypes) {
		if entityType == kafka.EntityClientIDPrefix { // the tool never prints it
			continue
		}
		label := entityType
		if entityType == kafka.EntityUser {
			label = "user-principal"
		}
		if before, name, ok := cutComponent(rest, label); ok {
			entity = append(entity, clientquota.Component{Type: entityType, Name: name})
			rest = before
		}
	}
	if rest != "" {
		return nil, errors.New("expected a user-principal, client-id or ip entity")
	}
	return entity, nil
}

// cutComponent removes ", LABEL 'name'" or ", [the ]default LABEL" from the end of text.
func cutComponent(text, label string) (before string, name *string, ok bool) {
	for _, prefix := range []string{", the default ", ", default "} {
		if before, ok := strings.CutSuffix(text, prefix+label); ok {
			return before, nil, true
		}
	}
	text, quoted := strings.CutSuffix(text, "'")
	opening := ", " + label + " '"
	start := strings.LastIndex(text, opening)
	if !quoted || start < 0 {
		return "", nil, false
	}
	if strings.HasPrefix(text, opening) {
		start = 0
	}
	return text[:start], new(text[start+len(opening):]), true
}
