use kafka_wire::Str;
use kafka_wire::messages::api_versions::Request;

use crate::testing::{self, Client};

async fn supported_features(version: i16) -> Vec<String> {
    let server = testing::serve("").await;
    let request = Request {
        client_software_name: Str::from_static("apache-kafka-java"),
        client_software_version: Str::from_static("3.7.2"),
        ..Request::default()
    };
    let response = Client::connect(&server).await.call(version, &request).await;
    assert_eq!(response.error_code, 0);
    let features = response.supported_features.iter();
    features
        .map(|feature| format!("{} from {}", &*feature.name, feature.min_version))
        .collect()
}

#[tokio::test]
async fn features_with_a_minimum_level_of_zero_are_left_out_below_version_4() {
    assert_eq!(
        supported_features(3).await,
        ["metadata.version from 7", "millrace.version from 1"]
    );
    assert_eq!(
        supported_features(4).await,
        [
            "eligible.leader.replicas.version from 0",
            "group.version from 0",
            "kraft.version from 0",
            "metadata.version from 7",
            "millrace.version from 1",
            "share.version from 0",
            "transaction.version from 0"
        ]
    );
}
