//! Checks a change of a broker's configs while it runs (KIP-226).

use broker_config::dynamic::{self, Change, Refusal};
use kafka_wire::ErrorCode;
use machine::metadata::image::{ConfigResource, Image};

use crate::Front;
use crate::topics::Failure;

pub(super) fn check(
    front: &Front,
    image: &Image,
    id: &ConfigResource,
    changes: &[Change],
) -> Result<(), Failure> {
    let refused = |text: String| Failure::new(ErrorCode::InvalidRequest, text);
    dynamic::check(&front.config, image, id, changes).map_err(|refusal| match refusal {
        Refusal::InvalidRequest(text) => refused(text),
        Refusal::InvalidConfig(text) => Failure::new(ErrorCode::InvalidConfig, text),
    })?;
    for (name, value) in changes {
        if name == "max.connections.per.ip.overrides"
            && let Some(value) = value
        {
            broker_net::Bounds::overrides(value)
                .map_err(|item| refused(format!(
                    "Error parsing configuration property '{name}': '{item}' is not an address and a number, as in 127.0.0.1:10"
                )))?;
        }
    }
    Ok(())
}
