//! Sends the frames of the hub to the client.

use actix::AsyncContext;
use actix::fut::{ActorFutureExt, wrap_future};
use actix_web_actors::ws::WebsocketContext;
use actors::sessions::{Frame, Topic};

use super::{Session, SubscriptionName, complain};

impl Session {
    /// Sends a frame. If it needs outputs from the object store, later frames wait for them.
    pub(super) fn forward(&mut self, frame: &Frame, ctx: &mut WebsocketContext<Self>) {
        let Some((id, download)) = self.watch.verdict_with_evicted_outputs(frame) else {
            return self.send_frame(frame, ctx);
        };
        let download = wrap_future::<_, Self>(download);
        ctx.wait(download.map(move |frame, session, ctx| match frame {
            Ok(frame) => session.send_frame(&frame, ctx),
            Err(refusal) => {
                session.watch.unsubscribe(&Topic::Submission(id));
                let name = SubscriptionName::of_run(id.to_string());
                complain(&refusal.into(), Some(&name), ctx);
            }
        }));
    }

    fn send_frame(&mut self, frame: &Frame, ctx: &mut WebsocketContext<Self>) {
        for text in self.watch.encode_frame(frame) {
            ctx.text(text);
        }
    }
}
