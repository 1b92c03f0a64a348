// SPDX-License-Identifier: Apache-2.0
#include "thunk.hpp"

#include <cxxabi.h>

#include <cstdio>
#include <cstdlib>
#include <new>
#include <stdexcept>
#include <typeinfo>

namespace sluice::detail {
namespace {

// The std::bad_* classes have no common base, and a plugin may use some that C++20 lacks. "St12bad_weak_ptr" is such a mangled name.
bool is_standard_bad_class(std::string_view mangled) {
  return mangled.starts_with("St") && mangled.find("bad_") == mangled.find_first_not_of("0123456789", 2);
}

template <typename... Classes>
bool is_instance_of(const std::exception& error) {
  return (... || (dynamic_cast<const Classes*>(&error) != nullptr));
}

}  // namespace

std::string_view describe_uncaught(const char* call_name, const char* what, std::span<char> buffer) noexcept {
  const std::type_info* const type = abi::__cxa_current_exception_type();
  const char* const mangled = type == nullptr ? "exception" : type->name();
  char* const demangled = abi::__cxa_demangle(mangled, nullptr, nullptr, nullptr);
  std::snprintf(buffer.data(), buffer.size(), "uncaught %s in %s: %s", demangled == nullptr ? mangled : demangled, call_name, what);
  std::free(demangled);
  return buffer.data();
}

bool is_library_exception() noexcept {
  try {
    throw;
  } catch (const std::exception& error) {
    return !is_instance_of<OutcomeError, std::logic_error, std::bad_alloc, std::bad_cast>(error) &&
           !is_standard_bad_class(typeid(error).name());
  } catch (...) {
    return false;
  }
}

ConnectorError library_error(const char* call_name) {
  std::array<char, 2048> buffer{};
  std::string_view text;
  try {
    throw;
  } catch (const std::exception& error) {
    text = describe_uncaught(call_name, error.what(), buffer);
  } catch (...) {
    text = describe_uncaught(call_name, "not a std::exception", buffer);
  }
  text.remove_prefix(std::string_view("uncaught ").size());
  return {"plugin.library_error", std::string(text)};
}

}  // namespace sluice::detail
