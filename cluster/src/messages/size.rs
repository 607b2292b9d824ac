//! Bounds the message of a verdict, whose size grows with the number of testcases.

use std::time::Duration;

use judging::judgements::VerdictReport;

use super::VerdictMessage;
use crate::publisher::{Message, PublishError, Publisher};

/// RabbitMQ 4 takes messages of up to 16 MiB by default.
pub(super) const MAX_BYTES: usize = 15 << 20;

impl VerdictMessage {
    /// Encodes it in at most `max_bytes`, unless its submission alone is larger. A report that
    /// cannot be shortened enough becomes a judge error, because scores are computed from its runs.
    pub(super) fn encode(&self, max_bytes: usize) -> Vec<u8> {
        let json =
            |verdict: &Self| serde_json::to_vec(verdict).expect("its maps have only text keys");
        let whole = json(self);
        if whole.len() <= max_bytes {
            return whole;
        }
        let VerdictReport {
            judgement,
            ended_at,
            ..
        } = self.report;
        tracing::warn!(%judgement, bytes = whole.len(), max_bytes, "shortening a verdict that is too large for the broker");
        let reason = "the report is too large for the broker: raise its max_message_size";
        let mut smaller = Self {
            of: self.of.clone(),
            report: VerdictReport::judge_error(judgement, reason.to_owned(), ended_at),
        };
        smaller
            .report
            .provenance
            .clone_from(&self.report.provenance);
        let mut report = self.report.clone();
        if report.shrink_to(max_bytes.saturating_sub(json(&smaller).len())) {
            smaller.report = report;
        }
        json(&smaller)
    }
}

/// Publishes a message of the stream. A verdict that the broker refuses for its size is shortened
/// until it is taken. Each attempt may take `timeout`.
pub(crate) async fn publish_fitting(
    publisher: &Publisher,
    mut message: Message,
    timeout: Duration,
) -> Result<(), PublishError> {
    loop {
        let result = publisher.publish(message.clone(), timeout).await;
        let is_verdict = message
            .properties
            .kind()
            .as_ref()
            .is_some_and(|kind| kind.as_str() == super::JUDGED_TYPE);
        if result != Err(PublishError::TooLarge) || !is_verdict {
            return result;
        }
        let body = message.body;
        let smaller = supervision::blocking(move || {
            let judged: VerdictMessage = serde_json::from_slice(&body).ok()?;
            Some(judged.encode(body.len() / 4 * 3)).filter(|shortened| shortened.len() < body.len())
        });
        message.body = smaller.await.ok().flatten().ok_or(PublishError::TooLarge)?;
    }
}

#[cfg(test)]
mod tests {
    use judging::judgements::Attachment;
    use judging::outputs::{OutputCompleteness, STDOUT, output_attachment};
    use judging::verdicts::Verdict;
    use store::samples;

    use super::*;
    use crate::messages::Envelope;

    fn encoded_in(max_bytes: usize) -> VerdictReport {
        let mut report = samples::report(1, Verdict::Wa);
        report.runs = Vec::from_iter((1..=20).map(|index| samples::run(index, Verdict::Wa)));
        for run in &mut report.runs {
            run.judge_message = Some("é\u{1}".repeat(300));
            let image = Attachment {
                name: "judgeimage.png".to_owned(),
                content: vec![0xff; 9000],
            };
            run.attachments = vec![
                image,
                output_attachment(STDOUT, "é".repeat(1000).into(), false),
            ];
        }
        let of = Envelope::pack(samples::submission(1, "ada")).0;
        let body = VerdictMessage { report, of }.encode(max_bytes);
        assert!(body.len() <= max_bytes, "{} of {max_bytes}", body.len());
        serde_json::from_slice::<VerdictMessage>(&body)
            .unwrap()
            .report
    }

    #[test]
    fn a_verdict_loses_its_largest_parts_first_and_keeps_its_runs() {
        for (max_bytes, attachments, kept) in [
            (MAX_BYTES, 2, OutputCompleteness::Whole),
            (200_000, 1, OutputCompleteness::Whole),
            (20_000, 1, OutputCompleteness::Cut),
        ] {
            let report = encoded_in(max_bytes);
            assert_eq!((report.verdict, report.runs.len()), (Verdict::Wa, 20));
            let last = &report.runs[19];
            assert_eq!(
                (last.attachments.len(), last.output(STDOUT).unwrap().kept),
                (attachments, kept)
            );
            assert_eq!(
                report
                    .staff_message
                    .is_some_and(|message| message.contains("too large")),
                max_bytes < MAX_BYTES
            );
        }
    }

    #[test]
    fn a_verdict_whose_runs_cannot_fit_is_a_judge_error() {
        let report = encoded_in(3000);
        assert_eq!(
            (report.verdict, report.score, report.runs.len()),
            (Verdict::Je, None, 0)
        );
    }
}
