//! Thresholds of alarms, from the words of `rabbitmqctl` to the bodies of `/api/alarms`.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

/// A number of bytes, perhaps with one of RabbitMQ's units.
pub(super) fn size(text: &str) -> Result<Value> {
    let bytes = bytes(text).with_context(|| format!("'{text}' is no size like 50MB or 2GiB"))?;
    Ok(json!({ "bytes": bytes }))
}

/// A multiple of the broker's memory.
pub(super) fn of_memory(text: &str) -> Result<Value> {
    let factor = text.parse().ok().filter(|factor: &f64| factor.is_finite());
    let factor = factor.with_context(|| format!("'{text}' is no number like 0.4"))?;
    Ok(json!({ "of_memory": factor }))
}

fn bytes(text: &str) -> Option<u64> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = text.split_at_checked(digits)?;
    let unit: u64 = match unit.to_ascii_lowercase().as_str() {
        "" => 1,
        "kb" => 1_000,
        "mb" => 1_000_000,
        "gb" => 1_000_000_000,
        "tb" => 1_000_000_000_000,
        "k" | "ki" | "kib" => 1 << 10,
        "m" | "mi" | "mib" => 1 << 20,
        "g" | "gi" | "gib" => 1 << 30,
        "t" | "ti" | "tib" => 1 << 40,
        _ => return None,
    };
    unit.checked_mul(number.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::bytes;

    #[test]
    fn sizes_have_decimal_and_binary_units() {
        assert_eq!(
            ["7", "50MB", "2GiB"].map(bytes),
            [7, 50_000_000, 2 << 30].map(Some)
        );
        for wrong in ["", "MB", "1.5GB", "99999999999TB"] {
            assert_eq!(bytes(wrong), None, "{wrong}");
        }
    }
}
