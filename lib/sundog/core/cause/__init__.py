"""The causes of a group's state: their codes, their sentences, and the text form that earlier formats have stored."""
