//! Tests fetching over real sockets from gateways that are down, slow, broken or send wrong
//! content.

#[cfg(test)]
mod fetching;
#[cfg(test)]
mod fixture;
#[cfg(test)]
mod sharing;
