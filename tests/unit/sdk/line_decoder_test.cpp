// SPDX-License-Identifier: Apache-2.0
#include <sluice/line_decoder.hpp>

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include <sluice/gzip.hpp>

namespace sluice {
namespace {

using std::string_view_literals::operator""sv;
using DecodedTexts = std::vector<std::string>;

DecodedTexts decode_in_chunks(std::string_view input, const LineOptions& options, std::size_t chunk) {
  LineDecoder decoder(options);
  DecodedTexts lines;
  for (std::size_t at = 0; at < input.size(); at += chunk) {
    decoder.feed(input.substr(at, chunk));
    if (at + chunk >= input.size()) decoder.finish();
    while (const auto line = decoder.next()) {
      lines.push_back(std::string(line->text) + (line->cut ? "/" + std::to_string(line->full_bytes) : ""));
    }
  }
  return lines;
}

// Also checks that every chunk size gives the same lines.
DecodedTexts decoded_lines(std::string_view input, const LineOptions& options = {}) {
  DecodedTexts whole = decode_in_chunks(input, options, input.size());
  for (std::size_t chunk = 1; chunk < input.size(); ++chunk) EXPECT_EQ(decode_in_chunks(input, options, chunk), whole) << chunk;
  return whole;
}

TEST(LineDecoder, SplitsAtLoneReturnsIfTheFirstLineEndsInOne) {
  EXPECT_EQ(decoded_lines("the first line\rb\r\rc\r\nd\ne\r"), (DecodedTexts{"the first line", "b", "", "c", "d", "e"}));
  EXPECT_EQ(decoded_lines("\xFF\xFEx\0\r\0\x0D\x4E\r\0y\0\r\0z\0"sv), (DecodedTexts{"x", "\u4E0D", "y", "z"}));
  EXPECT_EQ(decoded_lines("the first line\r\n1%\r2%\n"), (DecodedTexts{"the first line", "1%\r2%"}));
  EXPECT_EQ(decoded_lines("a\rb\n", {.encoding = "binary"}), DecodedTexts{"a\rb"});
}

TEST(LineDecoder, DropsLineEndsBomsAndHoles) {
  EXPECT_EQ(decoded_lines("\xEF\xBB\xBFone\r\n\n\0\0\0t\0o\n\xEF\xBB\xBFx\ry\xFF"sv),
            (DecodedTexts{"one", "", std::string("t\0o"sv), "x\ry\xFF"}));
  EXPECT_EQ(decoded_lines("\xEF\xBB\xBF"), DecodedTexts{});
  EXPECT_EQ(decoded_lines("x\n\0\0"sv), DecodedTexts{"x"});
}

TEST(LineDecoder, DetectsUtf16AndUtf32) {
  EXPECT_EQ(decoded_lines("\xFF\xFEx\0\r\0\n\0\x0A\x4E\x3D\xD8\x00\xDE\n\0"sv), (DecodedTexts{"x", "\u4E0A\U0001F600"}));
  EXPECT_EQ(decoded_lines("\xFE\xFF\0x\0\n\x4E\0\x0A\x05"sv), (DecodedTexts{"x", "\u4E00\u0A05"}));
  EXPECT_EQ(decoded_lines("\xFF\xFE\0\0x\0\0\0\n\0\0\0"sv), DecodedTexts{"x"});
  EXPECT_EQ(decoded_lines("n\0o\0\n\0m\0"sv), (DecodedTexts{"no", "m"}));
  EXPECT_EQ(decoded_lines("\xFF\xFE\x3D\xD8x\0y"sv), DecodedTexts{"\uFFFDx\uFFFD"});
}

TEST(LineDecoder, ConvertsTheNamedEncoding) {
  EXPECT_EQ(decoded_lines("\x80 \xE9\r\n", {.encoding = "windows-1252"}), DecodedTexts{"\u20AC \u00E9"});
  EXPECT_EQ(decoded_lines("\x93\xFA\n", {.encoding = "shift_jis"}), DecodedTexts{"\u65E5"});
  EXPECT_EQ(decoded_lines("\uFEFF\u00E9\n", {.encoding = "latin-1"}), DecodedTexts{"\u00E9"});
  EXPECT_EQ(decoded_lines("\xFF\xFE\n\0x\n"sv, {.encoding = "binary"}), (DecodedTexts{"\xFF\xFE", std::string("\0x"sv)}));
  for (const char* name : {"klingon", "", "IBM037", "latin1//IGNORE"}) EXPECT_THROW(validate_encoding(name), TextError) << name;
}

TEST(LineDecoder, CutsLongLinesBetweenCharacters) {
  EXPECT_EQ(decoded_lines("\uFEFFfour\r\nxyz\u20AC and much more\r\nok", {.max_line_bytes = 4, .cut_long_lines = true}),
            (DecodedTexts{"four", "xyz/20", "ok"}));
}

TEST(LineDecoder, RefusesEndlessInputAtTheLimit) {
  for (const char filler : {'x', '\0'}) {
    const std::string input(200, filler);
    LineDecoder decoder({.max_line_bytes = 100});
    decoder.feed(input);
    EXPECT_THROW((void)decoder.next(), TextError);
  }
}

TEST(LineDecoder, ReturnsAShortFirstLineAtOnce) {
  LineDecoder decoder;
  decoder.feed("a\nbc");
  EXPECT_EQ(decoder.next().value().end_offset, 2U);
  EXPECT_FALSE(decoder.next());
  EXPECT_EQ(decoder.pending_bytes(), 2U);
  decoder.finish();
  EXPECT_FALSE(decoder.next().value().terminated);
}

TEST(LineDecoder, ResumesAfterOrInsideAUtf16Newline) {
  const std::string_view input = "\xFF\xFEx\0\n\0y\0\n\0"sv;
  for (const std::size_t offset : {5U, 6U}) {
    LineDecoder decoder;
    decoder.resume(input, offset);
    decoder.feed(input.substr(offset));
    const DecodedLine line = decoder.next().value();
    EXPECT_EQ(line.text, "y");
    EXPECT_EQ(line.end_offset, input.size());
  }
}

TEST(LineDecoder, RefusesCompressedContent) {
  EXPECT_THROW(decoded_lines(gzip_compress("one\n")), TextError);
  EXPECT_EQ(decoded_lines("BZh is a word\n"), DecodedTexts{"BZh is a word"});
}

TEST(DecodeText, KeepsLineEnds) {
  EXPECT_EQ(decode_text("\xFF\xFEx\0\r\0\n\0"sv), "x\r\n");
}

std::optional<GzipError::Cause> gzip_failure(std::string_view input, std::size_t max_bytes) {
  try {
    (void)gzip_decompress(input, max_bytes);
  } catch (const GzipError& error) {
    return error.cause();
  }
  return std::nullopt;
}

TEST(Gzip, ReadsConcatenatedMembersUpToTheLimit) {
  const std::string text(65536, 'x');
  const std::string packed = gzip_compress(text) + gzip_compress("") + gzip_compress("y") + std::string(3, '\0');
  EXPECT_EQ(gzip_decompress(packed, text.size() + 1), text + "y");
  EXPECT_EQ(gzip_failure(packed, text.size()), GzipError::Cause::kTooLarge);
}

TEST(Gzip, RefusesDamagedInput) {
  std::string packed = gzip_compress("some text");
  for (std::size_t size = 0; size < packed.size(); ++size)
    EXPECT_EQ(gzip_failure(packed.substr(0, size), 99), GzipError::Cause::kTruncated);
  EXPECT_EQ(gzip_failure(packed + "trailer", 99), GzipError::Cause::kCorrupt);
  packed[packed.size() - 6] ^= 1;
  EXPECT_EQ(gzip_failure(packed, 99), GzipError::Cause::kCorrupt);
}

}  // namespace
}  // namespace sluice
