//! The negotiation of the version and the heart-beats in CONNECT.

use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Version {
    V10,
    V11,
    V12,
}

/// A client's `heart-beat` header, in milliseconds. 0 is none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HeartBeats {
    sends_ms: u32,
    wants_ms: u32,
}

impl Version {
    pub const SUPPORTED: &str = "1.0,1.1,1.2";

    /// The highest version in `accept-version`. A client without that header speaks 1.0.
    pub fn negotiate(accepted: Option<&[u8]>) -> Option<Self> {
        let accepted = accepted.unwrap_or(b"1.0").split(|byte| *byte == b',');
        let known = |name: &[u8]| {
            let mut all = [Self::V10, Self::V11, Self::V12].into_iter();
            all.find(|version| version.as_str().as_bytes() == name.trim_ascii())
        };
        accepted.filter_map(known).max()
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::V10 => "1.0",
            Self::V11 => "1.1",
            Self::V12 => "1.2",
        }
    }
}

impl HeartBeats {
    /// A client is given up after this many intervals of silence.
    const MISSED_MAX: u32 = 3;

    pub fn parse(header: &[u8]) -> Option<Self> {
        let (sends, wants) = str::from_utf8(header).ok()?.split_once(',')?;
        let millis = |text: &str| {
            let millis = text.trim().parse::<i64>().ok()?.max(0);
            Some(u32::try_from(millis).unwrap_or(u32::MAX))
        };
        Some(Self {
            sends_ms: millis(sends)?,
            wants_ms: millis(wants)?,
        })
    }

    /// The header of CONNECTED.
    pub fn answer(self) -> String {
        format!("{},{}", rounded(self.wants_ms), rounded(self.sends_ms))
    }

    /// How long the server may stay silent. It is half of what it has promised, to allow for delays.
    pub fn send_after(self) -> Option<Duration> {
        (self.wants_ms > 0).then(|| Duration::from_millis(rounded(self.wants_ms).into()) / 2)
    }

    /// How often the client must send.
    pub fn interval(self) -> Option<Duration> {
        (self.sends_ms > 0).then(|| Duration::from_millis(self.sends_ms.max(1000).into()))
    }

    pub fn silence_max(self) -> Option<Duration> {
        Some(self.interval()? * Self::MISSED_MAX)
    }
}

/// Whole seconds and at least one, as RabbitMQ answers.
fn rounded(millis: u32) -> u32 {
    match millis {
        0 => 0,
        _ => (millis / 1000).max(1) * 1000,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_common_version_wins() {
        assert_eq!(Version::negotiate(None), Some(Version::V10));
        assert_eq!(
            Version::negotiate(Some(b"1.1, 2.0,1.0")),
            Some(Version::V11)
        );
        assert_eq!(Version::negotiate(Some(b"2.0")), None);
    }

    #[test]
    fn heart_beats_are_answered_in_whole_seconds() {
        let beats = HeartBeats::parse(b"2999, 200").unwrap();
        assert_eq!(beats.answer(), "1000,2000");
        assert_eq!(beats.send_after(), Some(Duration::from_millis(500)));
        // The client keeps its own, longer interval.
        assert_eq!(beats.silence_max(), Some(Duration::from_millis(3 * 2999)));
        assert_eq!(HeartBeats::parse(b"0,-1"), Some(HeartBeats::default()));
        assert_eq!(HeartBeats::parse(b"1000"), None);
    }
}
