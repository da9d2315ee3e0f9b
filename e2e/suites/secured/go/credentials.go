// Package secured runs franz-go, sarama and amqp091-go against the brokers of ../run.
package secured

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
)

// Path names a file in the folder of the credentials.
func Path(name string) string { return filepath.Join(os.Getenv("CREDENTIALS"), name) }

// File is the text of such a file.
func File(name string) string {
	text, err := os.ReadFile(Path(name))
	if err != nil {
		panic(err)
	}
	return string(text)
}

// TLS trusts the brokers' CA. With a name it presents that certificate.
func TLS(certificate string) *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(File("ca.crt")))
	if certificate != "" {
		pair, err := tls.LoadX509KeyPair(Path(certificate+".crt"), Path(certificate+".key"))
		if err != nil {
			panic(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}
