package kube

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// Options configures a Syncer.
type Options struct {
	Kubeconfig   string // empty selects KUBECONFIG, ~/.kube/config or the pod's service account
	Namespace    string // empty selects that of the kubeconfig or the pod
	APIGroup     string // of the KafkaUser resources
	APIVersion   string // used if the API server serves it
	Selector     string // label selector for the resources; empty selects all
	Secret       string // name of the Secret that receives credentials.json
	SecretPrefix string // precedes the username in the names of generated Secrets
	Authorizer   bool   // the brokers deny what no ACL allows

	ClientAddress  string // PROTOCOL://host:port,... for the client files in generated Secrets; empty omits them
	ClientCASecret string // name of the Secret whose ca.crt, if it has one, those files trust
}

var clientAddress = regexp.MustCompile(`^SASL_(SSL|PLAINTEXT)://[^/,\pC]+:\d+(,[^/,\pC]+:\d+)*$`)

// Validate reports every invalid option.
func (o Options) Validate() error {
	var errs []error
	check := func(what, value, suffix string) {
		if len(validation.IsDNS1123Subdomain(value+suffix)) > 0 {
			errs = append(errs, fmt.Errorf("%s %q is not a valid name (use lower-case letters, digits, '-' and '.')", what, value))
		}
	}
	check("API group", o.APIGroup, "")
	check("API version", o.APIVersion, "")
	check("secret", o.Secret, "")
	check("secret prefix", o.SecretPrefix, "user")
	if o.Namespace != "" {
		check("namespace", o.Namespace, "")
	}
	if o.ClientAddress != "" && !clientAddress.MatchString(o.ClientAddress) {
		errs = append(errs, fmt.Errorf("client address %q is not SASL_SSL://HOST:PORT or SASL_PLAINTEXT://HOST:PORT",
			o.ClientAddress))
	}
	if o.ClientCASecret != "" && !strings.HasPrefix(o.ClientAddress, "SASL_SSL:") {
		errs = append(errs, errors.New("a client CA secret needs a client address with SASL_SSL"))
	}
	if _, err := labels.Parse(o.Selector); err != nil {
		errs = append(errs, fmt.Errorf("selector %q: %w", o.Selector, err))
	}
	return errors.Join(errs...)
}

// connection returns the API server's address and credentials, and the namespace.
func (o Options) connection() (config *rest.Config, namespace string, err error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = o.Kubeconfig
	var overrides clientcmd.ConfigOverrides
	overrides.Context.Namespace = o.Namespace
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &overrides)
	config, err = loader.ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return nil, "", errors.New("no cluster is configured (run in a pod or pass --kubeconfig)")
	}
	if err != nil {
		return nil, "", err
	}
	namespace, _, err = loader.Namespace()
	return config, namespace, err
}
