// SPDX-License-Identifier: Apache-2.0
// Every form accepts any text. The canonical text of a number is its own canonical text, and has the same value.
#include <cstdint>
#include <cstdlib>
#include <string>

#include <sluice/compare/value_form.hpp>

namespace {

using sluice::compare::Form;

std::string canonical(Form form, std::string_view text) {
  std::string out;
  sluice::compare::append_canonical(form, text, out);
  return out;
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const Form form : {Form::kBool, Form::kTime, Form::kJson}) canonical(form, input);
  for (const Form form : {Form::kNumber, Form::kFloat, Form::kDouble}) {
    const std::string once = canonical(form, input);
    if (canonical(form, once) != once) std::abort();
  }
  const std::string number = canonical(Form::kNumber, input);
  if (number != input && std::strtod(number.c_str(), nullptr) != std::strtod(std::string(input).c_str(), nullptr)) std::abort();
  return 0;
}
