// SPDX-License-Identifier: Apache-2.0
// Any text splits into entries, and no text in a string can start one.
#include <cstdint>
#include <cstdlib>

#include "connectors/lib/pg_dump/dump_parser.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  static_cast<void>(sluice::pg_dump::parse_dump(input));
  std::string statement = "COMMENT ON TABLE t IS '";
  for (const char c : input) statement.append(c == '\'' ? 2 : 1, c);
  statement += "';";
  const auto entries = sluice::pg_dump::parse_dump("-- Name: TABLE t; Type: COMMENT; Schema: public; Owner: app\n\n" + statement + '\n');
  if (entries.size() != 1 || entries.front().sql != statement) std::abort();
  return 0;
}
