// SPDX-License-Identifier: Apache-2.0
// Usage: format_convert INPUT_FORMAT OUTPUT_FORMAT, each a JSON object. Reads one base64 payload per line and prints "ok BASE64",
// "filtered", "bad MESSAGE" or "retry MESSAGE" for it. An invalid format prints "config POINTER MESSAGE".
#include <algorithm>
#include <iostream>

#include <sluice/base64.hpp>

#include "codec/value/json.hpp"
#include "runtime/modules/formats/codecs.hpp"

namespace {

using namespace sluice;
using namespace sluice::transform;

std::unique_ptr<Codec> configure(std::string_view json, Direction direction, Arena& arena) {
  Options options(parse_json(json, arena).value_or(Value()), "");
  static const Keys kType{required_key("type")};
  options.declare(kType);
  const std::string_view type = options.text("type");
  std::unique_ptr<Codec> codec = make_builtin_codec(type);
  if (!codec) codec = sluice::format::make_codec_factory(".")(type, options, direction);
  const Configured<void> result = options.finish();
  if (result) return codec;
  std::cout << "config " << result.error().pointer << ' ' << result.error().message << '\n';
  return nullptr;
}

Result<std::string> convert(Codec& input, Codec& output, std::string_view payload) {
  Arena arena;
  input.start_batch();
  output.start_batch();
  RecordView record{};
  record.payload = as_bytes(payload);
  SLUICE_TRY(const std::optional<Value> value, input.decode(record, arena));
  if (!value) return "filtered";
  std::string out;
  SLUICE_CHECK(output.encode(*value, out));
  return std::string("ok ").append(base64_encode(out));
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  Arena arena;
  const std::unique_ptr<Codec> input = configure(argv[1], Direction::kDecode, arena);
  const std::unique_ptr<Codec> output = configure(argv[2], Direction::kEncode, arena);
  for (std::string line; input && output && std::getline(std::cin, line);) {
    const Result<std::string> result = convert(*input, *output, base64_decode(line).value());
    if (!result) std::cout << (result.error().kind() == ErrorKind::kRetry ? "retry " : "bad ");
    std::string text = result ? *result : result.error().message();
    std::ranges::replace(text, '\n', ' ');
    std::cout << text << '\n';
  }
  return 0;
}
