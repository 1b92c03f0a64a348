// SPDX-License-Identifier: Apache-2.0
// Debian 13's RE2 takes an absl::string_view, which does not convert from or to std::string_view. This wrapper removes those conversions
// from Debian 12's RE2, so that the same code fails to compile on both. Pass {text.data(), text.size()} instead.
#pragma once

// The standard headers of the wrapped file must see the macro.
#include <algorithm>
#include <iosfwd>
#include <iterator>
#include <string>

#pragma push_macro("__cpp_lib_string_view")
#undef __cpp_lib_string_view
#include_next <re2/stringpiece.h>
#pragma pop_macro("__cpp_lib_string_view")
