#include <bits/stdc++.h>

int main() {
    auto count = [](this auto &&self, int n) -> int { return n ? 1 + self(n - 1) : 0; };
    std::cout << count(42) << '\n';
}
