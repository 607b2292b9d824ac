program actions
  implicit none
  integer, parameter :: wide = selected_int_kind(18)
  character(len=100) :: line
  character(len=16) :: action
  integer(wide) :: a, b, i, total
  type chunk
    integer, pointer :: words(:)
  end type chunk
  type(chunk) :: one

  read '(a)', line
  read (line, *) action
  select case (action)
  case ('hello')
    print '(a)', 'Hello, world!'
  case ('sum')
    read (line, *) action, a, b
    print '(i0)', a + b
  case ('wide')
    read (line, *) action, a, b
    print '(i0)', a * b
  case ('lines')
    read (line, *) action, a
    total = 0
    do i = 1, a
      read *, b
      total = total + b
    end do
    print '(i0)', total
  case ('output')
    read (line, *) action, a
    do i = 1, a
      print '(a)', '0123456789'
    end do
  case ('exit')
    read (line, *) action, a
    call exit(int(a))
  case ('crash')
    error stop 1
  case ('deep')
    read (line, *) action, a
    print '(i0)', deep(a)
  case ('memory')
    do
      allocate (one%words(262144))
      one%words = 1
    end do
  case ('loop')
    do
      total = total + 1
      if (total == 0) print *, total
    end do
  end select
contains
  recursive function deep(n) result(depth)
    integer(wide), intent(in) :: n
    integer(wide) :: depth
    if (n == 0) then
      depth = 0
    else
      depth = 1 + deep(n - 1)
    end if
  end function deep
end program actions
