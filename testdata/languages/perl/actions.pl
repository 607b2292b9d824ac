use strict;
use warnings;
no warnings 'recursion';

sub deep {
    my $n = shift;
    return $n == 0 ? 0 : 1 + deep($n - 1);
}

my ($action, $a1, $b1) = split ' ', <STDIN>;
if ($action eq 'hello') { print "Hello, world!\n" }
if ($action eq 'sum') { print $a1 + $b1, "\n" }
if ($action eq 'wide') { print $a1 * $b1, "\n" }
if ($action eq 'lines') {
    my $sum = 0;
    $sum += $_ while <STDIN>;
    print "$sum\n";
}
if ($action eq 'output') { print "0123456789\n" for 1 .. $a1 }
if ($action eq 'exit') { exit $a1 }
if ($action eq 'crash') { die "as asked" }
if ($action eq 'deep') { print deep($a1), "\n" }
if ($action eq 'memory') {
    my @all;
    push @all, 'x' x 1048576 . $_ for 1 .. 1 << 30;
}
if ($action eq 'loop') { 1 while 1 }
