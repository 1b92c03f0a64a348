// SPDX-License-Identifier: Apache-2.0
// The lines of an input do not depend on its chunking, and gzip output never exceeds its limit.
#include <array>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <tuple>
#include <vector>

#include <sluice/gzip.hpp>
#include <sluice/line_decoder.hpp>

namespace {

struct Decoded {
  std::vector<std::tuple<std::string, std::uint64_t, std::uint64_t, bool>> lines;
  std::string error;

  bool operator==(const Decoded&) const = default;
};

Decoded decode(std::string_view input, const sluice::LineOptions& options, std::size_t chunk) {
  Decoded result;
  try {
    sluice::LineDecoder decoder(options);
    for (std::size_t at = 0; at < input.size(); at += chunk) {
      decoder.feed(input.substr(at, chunk));
      if (at + chunk >= input.size()) decoder.finish();
      while (const auto line = decoder.next()) {
        if (line->end_offset > input.size() || line->text.size() > 3 * options.max_line_bytes) std::abort();
        result.lines.emplace_back(line->text, line->full_bytes, line->end_offset, line->terminated);
      }
    }
  } catch (const sluice::TextError& error) {
    result.error = error.what();
  }
  return result;
}

bool inflates_beyond(std::string_view input, std::size_t limit) {
  try {
    return sluice::gzip_decompress(input, limit).size() > limit;
  } catch (const sluice::GzipError&) {
    return false;
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 3) return 0;
  constexpr std::array kEncodings{"auto", "binary", "utf-16be", "utf-32", "windows-1252", "shift_jis"};
  const sluice::LineOptions options{
      .max_line_bytes = data[0], .cut_long_lines = data[1] >= 128, .encoding = kEncodings[data[1] % kEncodings.size()]};
  const std::string_view input(reinterpret_cast<const char*>(data) + 3, size - 3);
  if (decode(input, options, input.size()) != decode(input, options, data[2] + 1U)) std::abort();
  if (inflates_beyond(input, data[0])) std::abort();
  if (sluice::gzip_decompress(sluice::gzip_compress(input), input.size()) != input) std::abort();
  return 0;
}
