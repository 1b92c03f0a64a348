// SPDX-License-Identifier: Apache-2.0
// Each line is a registration. It is refused, or its record applies and a second registration gets the same id.
#include <ranges>

#include <boost/json.hpp>

#include "core/base/assert.hpp"
#include "runtime/modules/registry/server/rules.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice::registry;
  State state;
  for (const auto line : std::views::split(std::string_view(reinterpret_cast<const char*>(data), size), '\n')) {
    boost::system::error_code error;
    const boost::json::value body = boost::json::parse(std::string_view(line.begin(), line.end()), error);
    if (!body.is_object()) continue;
    try {
      Registration wanted = read_registration(body.get_object());
      wanted.subject = checked_subject(text_field(body.get_object(), "subject").value_or("s"));
      Change change;
      const Id id = register_schema(state, change, wanted, "c");
      SLUICE_ASSERT(state.apply(change.encode(state.revision, "c")), "the record applies");
      if (wanted.content.references.empty()) SLUICE_ASSERT(register_schema(state, change, wanted, "c") == id, "the id is stable");
    } catch (const Refusal&) {
      continue;
    }
  }
  return 0;
}
