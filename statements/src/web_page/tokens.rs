//! Splits HTML into tags and text, as browsers do. Comments are left out.

use std::cell::RefCell;

use html5ever::LocalName;
use html5ever::tokenizer::states::RawKind;
use html5ever::tokenizer::{
    BufferQueue, Tag, TagKind, Token, TokenSink, TokenSinkResult, Tokenizer, TokenizerOpts,
};

/// A part of a source.
pub(super) enum Piece {
    Start(Tag),
    End(LocalName),
    /// All text between two tags, with its character references resolved.
    Text(String),
}

pub(super) fn of(source: &str) -> Vec<Piece> {
    let input = BufferQueue::default();
    input.push_back(source.into());
    let tokenizer = Tokenizer::new(Pieces::default(), TokenizerOpts::default());
    // It stops early only if the sink asks for that.
    let _ = tokenizer.feed(&input);
    tokenizer.end();
    tokenizer.sink.0.take()
}

#[derive(Default)]
struct Pieces(RefCell<Vec<Piece>>);

impl TokenSink for Pieces {
    type Handle = ();

    fn process_token(&self, token: Token, _line: u64) -> TokenSinkResult<()> {
        let mut pieces = self.0.borrow_mut();
        match token {
            Token::TagToken(tag) if tag.kind == TagKind::EndTag => {
                pieces.push(Piece::End(tag.name))
            }
            Token::TagToken(tag) => {
                let content = raw_content(&tag);
                pieces.push(Piece::Start(tag));
                return content.map_or(TokenSinkResult::Continue, TokenSinkResult::RawData);
            }
            Token::CharacterTokens(more) => match pieces.last_mut() {
                Some(Piece::Text(text)) => text.push_str(&more),
                _ => pieces.push(Piece::Text(more.into())),
            },
            _ => {}
        }
        TokenSinkResult::Continue
    }
}

/// Returns how the content of an element is read, if it has no tags.
fn raw_content(tag: &Tag) -> Option<RawKind> {
    match &*tag.name {
        _ if tag.self_closing => None,
        "script" => Some(RawKind::ScriptData),
        "style" | "iframe" | "noscript" => Some(RawKind::Rawtext),
        "title" | "textarea" => Some(RawKind::Rcdata),
        _ => None,
    }
}
