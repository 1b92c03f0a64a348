// SPDX-License-Identifier: Apache-2.0
#include "thunk.hpp"

#include <cxxabi.h>

#include <cstdio>
#include <cstdlib>
#include <typeinfo>

namespace sluice::detail {

std::string_view describe_uncaught(const char* call_name, const char* what, std::span<char> buffer) noexcept {
  const std::type_info* const type = abi::__cxa_current_exception_type();
  const char* const mangled = type == nullptr ? "exception" : type->name();
  char* const demangled = abi::__cxa_demangle(mangled, nullptr, nullptr, nullptr);
  std::snprintf(buffer.data(), buffer.size(), "uncaught %s in %s: %s", demangled == nullptr ? mangled : demangled, call_name, what);
  std::free(demangled);
  return buffer.data();
}

}  // namespace sluice::detail
