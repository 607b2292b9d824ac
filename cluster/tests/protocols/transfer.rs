//! Tests fetching over real sockets from gateways that are down, slow, broken or send wrong
//! content.

mod fetching;
mod fixture;
mod sharing;
mod trust;
