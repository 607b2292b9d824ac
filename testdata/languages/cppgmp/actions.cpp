#include <gmpxx.h>
#include <iostream>
#include <stdexcept>
#include <string>
#include <vector>

long deep(long n) {
    volatile long here = n;
    if (n == 0) return 0;
    long below = deep(n - 1);
    return below + (here == n);
}

int main() {
    std::string action;
    long long a = 0, b = 0;
    std::cin >> action;
    if (action == "hello") std::cout << "Hello, world!\n";
    if (action == "sum") std::cin >> a >> b, std::cout << a + b << "\n";
    if (action == "wide") std::cin >> a >> b, std::cout << mpz_class(long(a)) * long(b) << "\n";
    if (action == "lines") {
        long long n, sum = 0;
        std::cin >> n;
        while (n-- && std::cin >> a) sum += a;
        std::cout << sum << "\n";
    }
    if (action == "output") {
        std::cin >> a;
        while (a--) std::cout << "0123456789" << std::endl;
    }
    if (action == "exit") {
        std::cin >> a;
        return int(a);
    }
    if (action == "crash") throw std::runtime_error("as asked");
    if (action == "deep") std::cin >> a, std::cout << deep(a) << "\n";
    if (action == "memory")
        for (std::vector<std::string> all;;) all.emplace_back(1 << 20, 'x');
    if (action == "loop")
        for (volatile int i = 0;; i = i + 1) {}
}
