//! The services from which the library gets credentials. It reaches them through the store's transport.

use reqwest::Url;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TokenService {
    Sts,
    /// Of EKS Pod Identity, or of ECS.
    ContainerAgent,
    Entra,
    GoogleOAuth,
    AwsMetadata,
    AzureMetadata,
    GoogleMetadata,
}

impl TokenService {
    /// `None` for a request to the store. The host alone does not tell, because a store such as MinIO is its own STS.
    pub(super) fn of(url: &Url) -> Option<Self> {
        let path = url.path();
        let asks_for_role = url.query().is_some_and(|query| {
            let mut pairs = query.split('&');
            pairs.any(|pair| pair == "Action=AssumeRoleWithWebIdentity")
        });
        match url.host_str()? {
            _ if asks_for_role => Some(Self::Sts),
            _ if path.ends_with("/oauth2/v2.0/token") => Some(Self::Entra),
            _ if path == "/metadata/identity/oauth2/token" => Some(Self::AzureMetadata),
            _ if path.starts_with("/computeMetadata/v1/instance/") => Some(Self::GoogleMetadata),
            "169.254.169.254" => Some(Self::AwsMetadata),
            "169.254.170.2" | "169.254.170.23" | "[fd00:ec2::23]" => Some(Self::ContainerAgent),
            "accounts.google.com" | "oauth2.googleapis.com" => Some(Self::GoogleOAuth),
            _ => None,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Sts => "STS",
            Self::ContainerAgent => "the credential agent of EKS or ECS",
            Self::Entra => "Entra ID",
            Self::GoogleOAuth => "Google's token service",
            Self::AwsMetadata | Self::AzureMetadata | Self::GoogleMetadata => {
                "the instance metadata service"
            }
        }
    }

    /// The library asks for instance metadata only when the pod has got no identity of its own.
    pub(super) fn is_fallback(self) -> bool {
        matches!(
            self,
            Self::AwsMetadata | Self::AzureMetadata | Self::GoogleMetadata
        )
    }

    /// The fix for a refusal.
    pub(super) fn advice(self) -> &'static str {
        match self {
            Self::Sts => {
                "check that the role exists, and that its trust policy admits the brokers' service account"
            }
            Self::ContainerAgent => {
                "check the role that is associated with the service account or the task, and its trust policy"
            }
            Self::Entra => {
                "check the client id and the tenant, and the client's secret or its federated credential for the brokers' service account"
            }
            Self::GoogleOAuth => "renew the application default credentials",
            Self::AwsMetadata => {
                "name the role in the service account's annotation eks.amazonaws.com/role-arn and restart the pods, or give the machine a role"
            }
            Self::AzureMetadata => {
                "give the pods the label azure.workload.identity/use and the service account the annotation azure.workload.identity/client-id, or give the machine an identity"
            }
            Self::GoogleMetadata => {
                "turn Workload Identity on for the nodes, and check the service account's annotation iam.gke.io/gcp-service-account"
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::TokenService::{self, *};

    /// It only parses the addresses.
    #[test]
    fn a_request_for_credentials_is_told_from_one_to_the_store() {
        for (url, service) in [
            (
                "https://minio.example/?Action=AssumeRoleWithWebIdentity&Version=1",
                Some(Sts),
            ),
            (
                "https://login.example//tenant/oauth2/v2.0/token",
                Some(Entra),
            ),
            ("http://169.254.169.254/latest/api/token", Some(AwsMetadata)),
            (
                "http://169.254.169.254/metadata/identity/oauth2/token?a=b",
                Some(AzureMetadata),
            ),
            (
                "http://169.254.169.254/computeMetadata/v1/instance/a",
                Some(GoogleMetadata),
            ),
            ("http://169.254.170.23/v1/credentials", Some(ContainerAgent)),
            (
                "https://accounts.google.com/o/oauth2/token",
                Some(GoogleOAuth),
            ),
            ("https://minio.example/latest/api/token/points/1", None),
            (
                "https://minio.example/acme?prefix=Action%3DAssumeRoleWithWebIdentity",
                None,
            ),
        ] {
            assert_eq!(TokenService::of(&url.parse().unwrap()), service, "{url}");
        }
    }
}
