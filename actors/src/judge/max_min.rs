//! Divides a budget by max-min fairness. Pure.

/// Divides `capacity` among `demands` by max-min fairness. No share exceeds its demand, and no
/// share can grow without shrinking one that is equal or smaller.
pub(super) fn max_min_shares(demands: &[usize], capacity: usize) -> Vec<usize> {
    let mut order: Vec<usize> = (0..demands.len()).collect();
    order.sort_by_key(|index| demands[*index]);
    let mut shares = vec![0; demands.len()];
    let mut left = capacity;
    for (served, index) in order.iter().enumerate() {
        let share = left / (demands.len() - served);
        shares[*index] = demands[*index].min(share);
        left -= shares[*index];
    }
    // The remainder goes to the largest demands, one each.
    for index in order.iter().rev() {
        let extra = (demands[*index] - shares[*index]).min(left).min(1);
        shares[*index] += extra;
        left -= extra;
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn small_demands_are_met_and_the_rest_is_divided_equally() {
        assert_eq!(max_min_shares(&[100, 1, 3], 10), [6, 1, 3]);
        assert_eq!(max_min_shares(&[5, 5, 5], 10), [3, 3, 4]);
        assert_eq!(max_min_shares(&[], 10), Vec::<usize>::new());
    }

    proptest! {
        #[test]
        fn shares_are_max_min_fair(demands in prop::collection::vec(0usize..50, 1..12), capacity in 0usize..200) {
            let shares = max_min_shares(&demands, capacity);
            let given: usize = shares.iter().sum();
            prop_assert_eq!(given, capacity.min(demands.iter().sum()), "work is conserved");
            for (index, share) in shares.iter().enumerate() {
                prop_assert!(*share <= demands[index]);
                if *share < demands[index] {
                    prop_assert!(shares.iter().all(|other| *other <= share + 1), "who got less than asked is behind nobody");
                }
            }
        }
    }
}
