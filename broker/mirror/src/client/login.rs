//! The keys of a link's Secret, checked and turned into a login.

use api::admin::LinkCredentials;
use api::secret::Secret;
use broker_outbound::ClientTls;
use machine::metadata::credential::Mechanism;

use super::Error;
use super::aws::AwsKeys;
use super::token::OAuthClient;

const GENERAL_KEYS: [&str; 8] = [
    "security.protocol",
    "sasl.mechanism",
    "ca.crt",
    "tls.crt",
    "tls.key",
    "registry.username",
    "registry.password",
    "registry.ca.crt",
];
const PASSWORD_KEYS: &[&str] = &["username", "password"];
const OAUTH_KEYS: &[&str] = &[
    "oauth.token.url",
    "oauth.client.id",
    "oauth.client.secret",
    "oauth.scope",
    "oauth.audience",
    "oauth.extensions",
];
const AWS_KEYS: &[&str] = &[
    "aws.region",
    "aws.access.key.id",
    "aws.secret.access.key",
    "aws.session.token",
];
/// Each mechanism with its keys. Without `sasl.mechanism`, the first one with a key in the Secret applies.
const MECHANISMS: [(&str, &[&str]); 5] = [
    ("PLAIN", PASSWORD_KEYS),
    ("SCRAM-SHA-256", PASSWORD_KEYS),
    ("SCRAM-SHA-512", PASSWORD_KEYS),
    ("OAUTHBEARER", OAUTH_KEYS),
    ("AWS_MSK_IAM", AWS_KEYS),
];

/// The encryption and the authentication of the connections to a source.
#[derive(Clone)]
pub struct Login {
    tls: Option<ClientTls>,
    pub(super) sasl: Option<Sasl>,
}

#[derive(Clone)]
pub(super) enum Sasl {
    Plain(Password),
    Scram(Mechanism, Password),
    OAuth(OAuthClient),
    Aws(AwsKeys),
}

#[derive(Clone)]
pub(super) struct Password {
    pub(super) user: String,
    pub(super) password: Secret,
}

impl Sasl {
    /// The mechanism's name on the wire. MSK takes its signed token as a bearer token.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Plain(_) => "PLAIN",
            Self::Scram(Mechanism::Sha256, _) => "SCRAM-SHA-256",
            Self::Scram(Mechanism::Sha512, _) => "SCRAM-SHA-512",
            Self::OAuth(_) | Self::Aws(_) => "OAUTHBEARER",
        }
    }
}

impl Login {
    /// No keys mean plaintext without a login. An error names a key, and never quotes a value.
    pub fn from_credentials(credentials: &LinkCredentials) -> Result<Self, String> {
        let keys = Keys(credentials);
        keys.refuse_unknown()?;
        if keys.text("registry.ca.crt").is_some() {
            Self::registry_tls(credentials)?;
        }
        let sasl = keys.sasl()?;
        let tls = match keys.wants_tls(sasl.is_some())? {
            true => Some(keys.tls()?),
            false => None,
        };
        Ok(Self { tls, sasl })
    }

    /// `ca.crt` also binds the registry, unless `registry.ca.crt` replaces it.
    pub fn registry_tls(credentials: &LinkCredentials) -> Result<ClientTls, String> {
        let keys = Keys(credentials);
        match keys.text("registry.ca.crt") {
            None => keys.tls(),
            Some("public") => keys.tls_trusting(None),
            Some(pem) if ClientTls::new(Some(pem), None).is_ok() => keys.tls_trusting(Some(pem)),
            Some(_) => Err(
                "registry.ca.crt in the Secret must be a PEM certificate, or the word `public`"
                    .to_owned(),
            ),
        }
    }

    /// `None` for a source without TLS.
    pub fn tls(&self) -> Option<&ClientTls> {
        self.tls.as_ref()
    }

    /// The likely fix when a broker ends the connection before its first answer.
    pub(super) fn advice_on_greeting(&self) -> &'static str {
        match self.tls {
            Some(_) => {
                "if the source requires a client certificate, check tls.crt and tls.key in the link's Secret"
            }
            None => {
                "if the source requires TLS, give the link a Secret whose security.protocol is SSL or SASL_SSL"
            }
        }
    }

    /// A broker that requires SASL closes the connection at the first other request, without a cause.
    pub(super) fn explain_loss(&self, error: Error) -> Error {
        match error {
            Error::Lost { address, cause } if self.sasl.is_none() => Error::Lost {
                address,
                cause: format!(
                    "{cause}; if the source requires a login, put one into the link's Secret"
                ),
            },
            other => other,
        }
    }
}

struct Keys<'a>(&'a LinkCredentials);

impl Keys<'_> {
    /// The value without surrounding white space. An empty value counts as absent.
    fn text(&self, key: &str) -> Option<&str> {
        let value = self.0.get(key)?.expose().trim();
        (!value.is_empty()).then_some(value)
    }

    fn refuse_unknown(&self) -> Result<(), String> {
        let known = [&GENERAL_KEYS[..], PASSWORD_KEYS, OAUTH_KEYS, AWS_KEYS].concat();
        match self.0.keys().find(|key| !known.contains(&key.as_str())) {
            Some(key) => Err(format!(
                "the Secret has the unknown key {key:?}; the keys are {}",
                known.join(", ")
            )),
            None => Ok(()),
        }
    }

    /// The mechanism's name. A key of another mechanism is refused, because the link would ignore it.
    fn mechanism(&self) -> Result<Option<&'static str>, String> {
        let given = |key: &&str| self.text(key).is_some();
        let chosen = match self.text("sasl.mechanism") {
            Some(named) => {
                let found = MECHANISMS
                    .iter()
                    .find(|(name, _)| name.eq_ignore_ascii_case(named));
                let names = || MECHANISMS.map(|(name, _)| name).join(", ");
                Some(found.ok_or_else(|| {
                    format!("sasl.mechanism in the Secret must be one of {}", names())
                })?)
            }
            None => MECHANISMS.iter().find(|(_, keys)| keys.iter().any(given)),
        };
        let Some((name, own)) = chosen else {
            return Ok(None);
        };
        let mut all = MECHANISMS.iter().flat_map(|(_, keys)| keys.iter());
        match all.find(|key| given(key) && !own.contains(key)) {
            Some(key) => Err(format!(
                "the mechanism {name} does not use the key {key}: remove it from the Secret, or change sasl.mechanism"
            )),
            None => Ok(Some(name)),
        }
    }

    fn sasl(&self) -> Result<Option<Sasl>, String> {
        let Some(mechanism) = self.mechanism()? else {
            return Ok(None);
        };
        let missing =
            |key: &str| format!("the mechanism {mechanism} needs the key {key} in the Secret");
        let text = |key: &str| {
            self.text(key)
                .map(str::to_owned)
                .ok_or_else(|| missing(key))
        };
        let password = || -> Result<Password, String> {
            // White space may be part of a password.
            let password = self
                .0
                .get("password")
                .filter(|password| !password.expose().is_empty());
            Ok(Password {
                user: text("username")?,
                password: password.cloned().ok_or_else(|| missing("password"))?,
            })
        };
        Ok(Some(match mechanism {
            "PLAIN" => Sasl::Plain(password()?),
            "SCRAM-SHA-256" => Sasl::Scram(Mechanism::Sha256, password()?),
            "SCRAM-SHA-512" => Sasl::Scram(Mechanism::Sha512, password()?),
            "OAUTHBEARER" => Sasl::OAuth(OAuthClient {
                url: web_url(text("oauth.token.url")?)?,
                id: text("oauth.client.id")?,
                secret: Secret::new(text("oauth.client.secret")?),
                scope: text("oauth.scope").ok(),
                audience: text("oauth.audience").ok(),
                extensions: self
                    .text("oauth.extensions")
                    .map(extensions)
                    .transpose()?
                    .unwrap_or_default(),
                private_tls: self.text("ca.crt").map(|_| self.tls()).transpose()?,
            }),
            _ => Sasl::Aws(AwsKeys {
                region: text("aws.region")?,
                id: text("aws.access.key.id")?,
                secret: Secret::new(text("aws.secret.access.key")?),
                session_token: self.text("aws.session.token").map(Secret::new),
            }),
        }))
    }

    fn wants_tls(&self, has_sasl: bool) -> Result<bool, String> {
        let Some(protocol) = self.text("security.protocol").map(str::to_ascii_uppercase) else {
            return Ok(!self.0.is_empty());
        };
        let (wants_sasl, wants_tls) = match protocol.as_str() {
            "PLAINTEXT" => (false, false),
            "SSL" => (false, true),
            "SASL_PLAINTEXT" => (true, false),
            "SASL_SSL" => (true, true),
            _ => return Err("security.protocol in the Secret must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL".to_owned()),
        };
        match (wants_sasl, has_sasl) {
            (true, false) => Err(format!(
                "security.protocol {protocol} needs a login in the Secret, such as username and password"
            )),
            (false, true) => Err(format!(
                "security.protocol {protocol} would not use the Secret's login: set it to SASL_{protocol}"
            )),
            _ => Ok(wants_tls),
        }
    }

    fn tls(&self) -> Result<ClientTls, String> {
        self.tls_trusting(self.text("ca.crt"))
    }

    fn tls_trusting(&self, ca_pem: Option<&str>) -> Result<ClientTls, String> {
        let identity = match (self.text("tls.crt"), self.text("tls.key")) {
            (Some(certificate), Some(key)) => Some((certificate, key)),
            (None, None) => None,
            _ => {
                return Err(
                    "a client certificate needs both tls.crt and tls.key in the Secret".to_owned(),
                );
            }
        };
        ClientTls::new(ca_pem, identity).map_err(|error| error.to_string())
    }
}

/// Reads `name=value,name=value`. RFC 7628, section 3.1, allows only letters in a name, and reserves `auth`.
fn extensions(text: &str) -> Result<Vec<(String, String)>, String> {
    let parse = |pair: &str| {
        let (name, value) = pair.split_once('=')?;
        let (name, value) = (name.trim(), value.trim());
        let is_valid = !["", "auth"].contains(&name)
            && name.bytes().all(|byte| byte.is_ascii_alphabetic())
            && !value.is_empty()
            && value
                .bytes()
                .all(|byte| byte.is_ascii_graphic() || byte == b' ');
        is_valid.then(|| (name.to_owned(), value.to_owned()))
    };
    let pairs: Option<Vec<_>> = text.split(',').map(parse).collect();
    pairs.ok_or_else(|| {
        "oauth.extensions in the Secret must have the form name=value,name=value; a name has only letters and is not auth, and a value is printable ASCII".to_owned()
    })
}

fn web_url(url: String) -> Result<String, String> {
    match url.starts_with("https://") || url.starts_with("http://") {
        true => Ok(url),
        false => {
            Err("oauth.token.url in the Secret must begin with https:// or http://".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(pairs: &[(&str, &str)]) -> Result<(bool, Option<&'static str>), String> {
        let credentials = pairs
            .iter()
            .map(|(key, value)| ((*key).to_owned(), Secret::new(*value)));
        let login = Login::from_credentials(&credentials.collect())?;
        Ok((login.tls.is_some(), login.sasl.as_ref().map(Sasl::name)))
    }

    const ANN: [(&str, &str); 2] = [("username", "ann"), ("password", "hunter2")];

    #[test]
    fn a_secret_means_tls_unless_it_says_otherwise() {
        assert_eq!(login(&[]), Ok((false, None)));
        assert_eq!(login(&ANN), Ok((true, Some("PLAIN"))));
        let more = [
            ("security.protocol", "sasl_plaintext\n"),
            ("sasl.mechanism", "SCRAM-SHA-512"),
        ];
        assert_eq!(
            login(&[ANN, more].concat()),
            Ok((false, Some("SCRAM-SHA-512")))
        );
    }

    #[test]
    fn an_extension_cannot_break_out_of_its_field() {
        let pairs = [("cluster", "lkc-1"), ("pool", "a=b")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(extensions("cluster=lkc-1, pool = a=b").unwrap(), pairs);
        for text in [
            "a",
            "a=",
            "=b",
            "a_1=b",
            "auth=b",
            "a=b\x01auth=c",
            "a=b\nc=d",
            "a=b,",
        ] {
            assert!(extensions(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn a_refusal_names_the_key_and_no_value() {
        for (extra, expected) in [
            (("pasword", "hunter2"), "unknown key \"pasword\""),
            (("sasl.mechanism", "hunter2"), "must be one of PLAIN"),
            (("security.protocol", "SSL"), "set it to SASL_SSL"),
            (
                ("oauth.scope", "hunter2"),
                "does not use the key oauth.scope",
            ),
            (("tls.key", "hunter2"), "both tls.crt and tls.key"),
            (("registry.ca.crt", "hunter2"), "or the word `public`"),
            (("password", ""), "needs the key password"),
        ] {
            let refusal = login(&[&ANN[..], &[extra]].concat()).unwrap_err();
            assert!(
                refusal.contains(expected) && !refusal.contains("hunter2"),
                "{refusal}"
            );
        }
    }
}
