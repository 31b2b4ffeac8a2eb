// How a command gets a password. Never as an argument: everybody on the machine can read those.
#pragma once

#include <string>

#include "base/status.h"

namespace client::ctl {

/// Takes the password from the first line of `file` (-: stdin), or from the environment variable,
/// or asks for it on the terminal. A file's byte order mark and line end are no part of it. The
/// variable counts as it is.
/// Errors: kInvalidArgument, which says how to pass it, or that the line has over 64 KiB.
base::Result<std::string> read_password(const std::string& question, const std::string& file,
                                        const char* variable);

/// Whether `name` may be NAME:PASSWORD, as other programs take it. It is not if the password is in
/// `file` or in the variable.
bool may_hold_password(const std::string& name, const std::string& file, const char* variable);

/// What nobody sees in this password, and hardly anybody means: "ends with white space". Empty:
/// nothing.
std::string oddity_of(const std::string& password);

/// The same for a new password of `user`. Whoever types it does so twice, since nobody sees a typo.
base::Result<std::string> read_new_password(const std::string& user, const std::string& file,
                                            const char* variable);

}  // namespace client::ctl
