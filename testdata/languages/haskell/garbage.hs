-- Keeps KEPT blocks of about MIB MiB each while it creates COUNT. The input is KIND MIB KEPT COUNT.
import Control.Monad
import Data.Array.IO

data Block = End | Cell !Int !Block | Row (IOUArray Int Int)

create :: String -> Int -> Int -> IO Block
create "arrays" mib i = Row <$> newArray (1, mib * 131000) i
create _ mib i = return $! foldl (flip Cell) End [i .. i + mib * 43690]

main :: IO ()
main = do
  kind : numbers <- words <$> getLine
  let [mib, kept, count] = map read numbers
  blocks <- newArray (0, kept - 1) End :: IO (IOArray Int Block)
  forM_ [0 .. count - 1] $ \i -> create kind mib i >>= writeArray blocks (mod i kept)
  getElems blocks >>= print . length
