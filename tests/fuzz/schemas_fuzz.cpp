// SPDX-License-Identifier: Apache-2.0
// A schema is refused, or its stored text gives the same schema again. Any two schemas can be compared.
// The first byte selects the type and the options. The rest is a schema, then after NUL bytes a second schema and a reference.
#include <algorithm>
#include <cstdint>
#include <cstdlib>

#include <sluice/base64.hpp>

#include "runtime/modules/registry/schemas/schemas.hpp"

namespace {

std::string take_schema(std::string_view& input) {
  const std::string_view text = input.substr(0, input.find('\0'));
  input.remove_prefix(std::min(text.size() + 1, input.size()));
  return std::string(text);
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice::registry::schemas;
  if (size == 0) return 0;
  std::string_view input(reinterpret_cast<const char*>(data) + 1, size - 1);
  const bool is_descriptor = (data[0] & 3) == 3;
  const Type type = is_descriptor ? Type::protobuf : static_cast<Type>(data[0] & 3);
  const bool normalize = (data[0] & 4) != 0;
  const Origin origin = (data[0] & 8) != 0 ? Origin::stored : Origin::submitted;
  const std::string text = is_descriptor ? sluice::base64_encode(input) : take_schema(input);
  const std::string other_text = take_schema(input);
  std::vector<Dependency> dependencies;
  if (!is_descriptor && !input.empty()) dependencies.push_back({"other", std::string(input)});

  const auto schema = parse(type, text, dependencies, normalize, origin);
  if (!schema) return 0;
  const auto stored = parse(type, (*schema)->text(), dependencies, false, Origin::stored);
  if (!stored || (*stored)->text() != (*schema)->text() || (*stored)->identity() != (*schema)->identity()) std::abort();
  if (!(*schema)->cannot_read(**stored).empty() && type == Type::protobuf) std::abort();
  std::ignore = parse(type, (*schema)->serialized(), dependencies, false, Origin::stored);
  if (const auto other = parse(type, other_text, dependencies, normalize, origin)) {
    (void)(*schema)->cannot_read(**other);
    (void)(*other)->cannot_read(**schema);
  }
  return 0;
}
