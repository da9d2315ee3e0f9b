//! The address and the scheme of one broker's admin API. Pure.

use std::net::{IpAddr, SocketAddr};

use k8s_openapi::api::core::v1::Pod;

/// Name of the volume with a pod's certificates. A pod of an earlier operator lacks it.
pub(crate) const CERTIFICATES_VOLUME: &str = "tls";
/// Name of the port that every pod of a spec with `security` has, and no other pod.
pub(crate) const KAFKA_TLS_PORT: &str = "kafka-tls";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scheme {
    Http,
    Https,
}

pub(crate) fn has_certificate(pod: &Pod) -> bool {
    let mut volumes = pod.spec.iter().flat_map(|s| s.volumes.iter().flatten());
    volumes.any(|volume| volume.name == CERTIFICATES_VOLUME)
}

/// The schemes that the operator may use with `pod`, the better one first.
///
/// An image of release 0.1.0 ignores its certificate. A secured pod never gets plain text, since requests carry passwords.
pub(crate) fn schemes(pod: &Pod) -> &'static [Scheme] {
    let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
    let mut ports = containers.flat_map(|container| container.ports.iter().flatten());
    if ports.any(|port| port.name.as_deref() == Some(KAFKA_TLS_PORT)) {
        &[Scheme::Https]
    } else if has_certificate(pod) {
        &[Scheme::Https, Scheme::Http]
    } else {
        &[Scheme::Http]
    }
}

/// `all_have_tls`: no broker of the cluster is known to lack TLS.
pub(super) fn scheme(pod: &Pod, has_credentials: bool, all_have_tls: bool) -> Option<Scheme> {
    match schemes(pod) {
        [Scheme::Https] => has_credentials.then_some(Scheme::Https),
        [Scheme::Https, _] if has_credentials && all_have_tls => Some(Scheme::Https),
        _ => Some(Scheme::Http),
    }
}

pub(crate) fn admin_address(pod: &Pod, scheme: Scheme) -> Option<String> {
    let ip: IpAddr = pod.status.as_ref()?.pod_ip.as_ref()?.parse().ok()?;
    let address = SocketAddr::new(ip, api::port::ADMIN);
    Some(match scheme {
        Scheme::Http => format!("http://{address}"),
        Scheme::Https => format!("https://{address}"),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Scheme::{Http, Https};
    use super::*;

    #[test]
    fn a_secured_pod_is_never_asked_in_plain_text() {
        for (volume, port, has_credentials, all_have_tls, expected) in [
            ("config", "kafka", true, true, Some(Http)),
            ("tls", "kafka", true, true, Some(Https)),
            ("tls", "kafka", true, false, Some(Http)),
            ("tls", "kafka", false, true, Some(Http)),
            ("tls", "kafka-tls", true, false, Some(Https)),
            ("tls", "kafka-tls", false, false, None),
        ] {
            let ports = json!([{ "name": port, "containerPort": 1 }]);
            let spec = json!({ "volumes": [{ "name": volume }], "containers": [{ "name": "broker", "ports": ports }] });
            let pod = serde_json::from_value(json!({ "spec": spec })).unwrap();
            let found = scheme(&pod, has_credentials, all_have_tls);
            assert_eq!(found, expected, "{volume} {port}");
        }
    }
}
