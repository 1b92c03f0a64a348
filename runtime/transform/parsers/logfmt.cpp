// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "codec/value/json.hpp"
#include "runtime/transform/parsers/parsers.hpp"
#include "runtime/transform/parsers/scanner.hpp"

namespace sluice::transform {

Result<Value> parse_logfmt(std::string_view line, Arena& arena) {
  Scanner in{line};
  const auto expected = [&](std::string_view what) {
    return fail(Errc::kDecode, fmt::format("invalid logfmt at byte {}: expected {}", line.size() - in.rest.size() + 1, what));
  };
  if (!line.contains('=')) return expected("key=value");
  Value parsed = Value::object();
  for (in.skip_blanks(); !in.rest.empty(); in.skip_blanks()) {
    const std::string_view key = in.until("= \t\"");
    if (key.empty()) return expected("a key");
    if (!in.take("=")) {
      parsed.append(arena, key, Value::boolean(true));
    } else if (!in.rest.starts_with('"')) {
      parsed.append(arena, key, Value::string(in.until(" \t")));
    } else {
      const std::string_view start = in.rest;
      const auto inside = in.quoted();
      if (!inside) return expected("a closing quote");
      // Most writers use JSON's escapes. Others escape only quotes and backslashes.
      const auto json = parse_json(start.substr(0, inside->size() + 2), arena);
      parsed.append(arena, key, json ? *json : Value::string(unescape(*inside, "\"\\", arena)));
    }
  }
  group_repeated(parsed, arena);
  return parsed;
}

}  // namespace sluice::transform
